// However a container cluster ends, it leaves nothing behind, or reports what it could not remove.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readState, takeDown } from "@steppe/cluster";
import { isRunning } from "@steppe/cluster/internal";
import { ContainerCluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { startCaller } from "../support/caller.ts";
import { runSteppe } from "../support/steppe.ts";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { docker } from "./sleepers.ts";

const SMALLEST = { regions: ["us"], natsNodes: 0, clients: 0, logFolder: false } as const;

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
});

function leftOf(project: string): string {
  const lists = [
    ["ps", "--all"],
    ["volume", "ls"],
    ["network", "ls"],
  ];
  return lists.map((list) => docker(...list, "--quiet", `--filter=name=${project}`)).join("");
}

test("a test process that is killed leaves nothing", async () => {
  const script = `import { ContainerCluster } from "@steppe/cluster/testing";
    const { folder, networkName } = await ContainerCluster.start(${JSON.stringify(SMALLEST)});
    process.stdout.write(JSON.stringify([folder, networkName]), () => process.kill(process.pid, "SIGKILL"));`;
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", script], {
    cwd: ROOT,
    encoding: "utf8",
  });
  const [folder, project] = JSON.parse(stdout);

  await until("the folder is gone", () => !existsSync(folder));
  expect(leftOf(project)).toBe("");
});

test.each(["is killed", "is killed together with the daemon", "has deleted the directory"])(
  "up -end-with leaves nothing of a process that %s",
  async (how) => {
    const parent = mkdtempSync(join(tmpdir(), "steppe-end-with-"));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    const [folder, caller] = [join(parent, "cluster"), startCaller()];
    const flags = ["-docker", "-regions", "us", "-nats-nodes", "0", "-http-port", "0", "-dir", folder, ...caller.flags];
    const { code, output } = await runSteppe(["cluster", "up", ...flags]);
    expect(code, output).toBe(0);
    const project = readFileSync(join(folder, "docker-project"), "utf8").trim();
    const daemon = await until("there is a daemon", () => readState(folder)?.holder);
    expect(leftOf(project)).not.toBe("");

    if (how.endsWith("directory")) rmSync(folder, { recursive: true, maxRetries: 5 });
    if (how.endsWith("daemon")) process.kill(daemon.pid, "SIGSTOP");
    await caller.kill();
    if (how.endsWith("daemon")) process.kill(daemon.pid, "SIGKILL");

    await until("the cluster is gone", () => !isRunning(daemon) && !existsSync(folder));
    expect(leftOf(project)).toBe("");
  },
);

test("a start that is cancelled while containers are created leaves nothing", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-cancelled-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const cancel = new AbortController();
  let project = "";
  const onProgress = (line: string): void => {
    if (!line.startsWith("Starting")) return;
    project = readFileSync(join(folder, "docker-project"), "utf8").trim();
    cancel.abort(new Error("cancelled"));
  };

  await expect(ContainerCluster.start({ ...SMALLEST, folder, onProgress, signal: cancel.signal })).rejects.toThrow(
    "cancelled",
  );
  expect(leftOf(project)).toBe("");
});

test("a process that exits during startup fails the start with its own error message", async () => {
  const config = () => ({ server: { heartbeat_grace: "soon" } });
  await expect(ContainerCluster.start({ ...SMALLEST, config })).rejects.toThrow(
    /us\/server-1 exited during startup.*heartbeat_grace/s,
  );
});

test("a volume that another container uses is reported, and removed by a later down", async () => {
  const cluster = await ContainerCluster.start(SMALLEST);
  const volume = `${cluster.networkName}_us-server-1`;
  const user = docker("create", `--volume=${volume}:/data`, "steppe:dev");

  await expect(cluster.close().finally(() => docker("rm", user))).rejects.toThrow(
    `could not remove the volumes ${volume}`,
  );
  await takeDown(cluster.folder);
  expect(leftOf(cluster.networkName)).toBe("");
});

test("down refuses a cluster in another engine until its docker-engine file is deleted", async () => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-elsewhere-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, ".steppe-cluster"), JSON.stringify({ entries: ["docker-project", "docker-engine"] }));
  writeFileSync(join(folder, "docker-project"), "");
  writeFileSync(join(folder, "docker-engine"), "another address");

  await expect(takeDown(folder)).rejects.toThrow("is in the Docker engine at another address");
  rmSync(join(folder, "docker-engine"));
  await takeDown(folder);
  expect(existsSync(join(folder, "docker-project"))).toBe(false);
});
