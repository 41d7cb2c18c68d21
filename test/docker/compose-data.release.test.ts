// Edge cases of a Compose project's data and DNS names, and the quirks of Docker engines in virtual machines.
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { ChaosResult } from "@steppe/chaos";
import { ContainerCluster, type ContainerOptions } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { chaos, newFolder } from "../chaos/databases/example.ts";
import { composeIn, everything, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

const SERVE = "echo start >>/data/index.html; exec httpd -f -p 80 -h /data";
const BIND = { volumes: ["./data:/data"] };

let before: string[];
beforeAll(() => {
  prepareCompose();
  before = everything();
});
afterEach(() => void vi.unstubAllEnvs());

/** A directory with a project whose service `db` runs the script. */
function project(script: string, db: object, others: object = {}): string {
  const folder = newFolder();
  const common = { image: REDIS_IMAGE, init: true, expose: ["80"], labels: { "steppe.region": "us" } };
  const services = { db: { ...common, command: ["sh", "-c", `mkdir -p /data; ${script}`], ...db }, ...others };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: "shop", services }));
  mkdirSync(join(folder, "data"));
  return folder;
}

async function start(compose: string, options: ContainerOptions = {}): Promise<ContainerCluster> {
  const shape = { regions: ["us"], natsNodes: 0, clients: 0, tls: false, logFolder: false } as const;
  const cluster = await ContainerCluster.start({ ...shape, folder: join(compose, "cluster"), compose, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

function upBeside(folder: string): void {
  composeIn(folder, "up", "--detach");
  onTestFinished(() => void composeIn(folder, "down", "--timeout=0"));
}

/** Puts a `docker` on the PATH that rewrites each `bind-propagation` argument with this sed script. */
function useDocker(script: string): void {
  const [folder, real] = [newFolder(), execFileSync("sh", ["-c", "command -v docker"], { encoding: "utf8" }).trim()];
  const rewrite = `case $it in *bind-propagation*) it=$(printf %s "$it" | sed '${script}');; esac`;
  writeFileSync(
    join(folder, "docker"),
    `#!/bin/sh\nfor it; do shift; ${rewrite}; set -- "$@" "$it"; done\nexec ${real} "$@"`,
    { mode: 0o755 },
  );
  vi.stubEnv("PATH", `${folder}:${process.env.PATH}`);
}

const run = (code: number, folder: string, ...flags: string[]) =>
  chaos<ChaosResult>(code, [
    "run",
    "-compose",
    folder,
    "-regions",
    "us",
    "-probe",
    "service:db/",
    "-max-outage",
    "unlimited",
    ...flags,
  ]);

test("a cluster that resumes keeps its copy, beside the user's project", async () => {
  const folder = project(SERVE, BIND);
  const cluster = await start(folder);
  expect(cluster.warnings).toEqual([]);
  await cluster.suspend();
  upBeside(folder);

  await using resumed = await ContainerCluster.restore(cluster.folder, cluster.state(), { logFolder: false });

  const inCopy = () => docker("exec", `${resumed.networkName}-compose-db-1`, "cat", "/data/index.html");
  await eventually(() =>
    expect([inCopy(), readFileSync(join(folder, "data/index.html"), "utf8")]).toEqual(["start\nstart", "start\n"]),
  );
});

test("a cluster that an earlier release let share a directory does not resume beside the user's project", async () => {
  const folder = project(SERVE, BIND);
  const cluster = await start(folder, { composeMounts: { "./data": "shared" } });
  await cluster.suspend();
  upBeside(folder);
  const composeFacts = { addresses: [], privateFiles: [], sharedByDefault: [join(folder, "data")] };

  await expect(
    ContainerCluster.restore(cluster.folder, { ...cluster.state(), composeFacts }, { logFolder: false }),
  ).rejects.toThrow("which the container shop-db-1 has mounted");
  await (await ContainerCluster.restore(cluster.folder, cluster.state(), { logFolder: false })).close();
});

test("if a service fails on a copy of a live directory, the error suggests an empty mount, which works", async () => {
  const folder = project(`mkdir /data/lock && ${SERVE.replace("; exec", " && exec")}`, {
    ...BIND,
    healthcheck: { test: "true", interval: "1s" },
  });
  upBeside(folder);
  await eventually(() => expect(readdirSync(join(folder, "data"))).toContain("index.html"));

  await expect(start(folder)).rejects.toThrow(/db-1 has exited with code 1.*was copied while.*\/data=empty/s);
  await start(folder, { composeMounts: { "./data": "empty" } });
});

test("a directory over the limit is not copied, and nothing is left", async () => {
  const folder = project(SERVE, BIND);
  writeFileSync(join(folder, "data/large"), "");
  truncateSync(join(folder, "data/large"), 2 ** 32 + 1);
  await expect(start(folder)).rejects.toThrow(/more than 4,294,967,296 bytes.*=empty.*:ro.*=shared/);
  expect(everything()).toEqual(before);
});

test.each([
  ["a shared directory", BIND, ["-compose-mounts", "shared"], "/data of db-1 cannot lose power"],
  ["no volume", {}, [], "there is no volume in db-1"],
])("a power loss of a service with %s does not pass", async (_, db, flags, reason) => {
  const faults = ["-fault", "crash db -at 0s -for 1s", "-fault", "power-loss db -at 3s -for 1s", "-duration", "5s"];
  const { error, notes } = await run(1, project(SERVE, db), ...faults, ...flags);
  expect(error).toContain(reason);
  expect(notes.join("\n")).not.toContain("lost nothing");
});

test("each trial of a search starts from the user's data, and leaves it alone", async () => {
  const folder = project("mv /data/seed /data/index.html && exec httpd -f -p 80 -h /data", BIND);
  writeFileSync(join(folder, "data/seed"), "");
  const flags = [
    "-probe",
    "service:db/",
    "-kinds",
    "freeze",
    "-max-outage",
    "unlimited",
    "-for",
    "1s",
    "-regions",
    "us",
  ];
  await chaos(0, ["search", "-compose", folder, ...flags]);
  expect(readdirSync(join(folder, "data"))).toEqual(["seed"]);
});

test.each([
  ["refuses a shared mount", "s/rshared/unknown/", "lossy disks need a container with"],
  [
    "accepts a shared mount and does not propagate it",
    "s/rshared/rslave/",
    "/data of us/service:db/1 is not on its lossy disk",
  ],
])("on an engine that %s, power-loss is refused and corrupt works", async (_, script, reason) => {
  useDocker(script);
  const folder = project(SERVE, BIND);
  await expect(start(folder, { lossyDisks: true })).rejects.toThrow(reason);

  const { faults } = await run(
    0,
    folder,
    "-fault",
    "crash db -at 0s -for 4s",
    "-fault",
    "corrupt db -at 1s",
    "-duration",
    "5s",
  );
  expect(faults[1]?.damage).toMatchObject([{ path: "/data/index.html", effect: "flipped" }]);
  expect([readdirSync(join(folder, "data")), everything()]).toEqual([[], before]);
});

test("connect reaches a container whose port the engine does not forward yet, unless it has crashed", async () => {
  const cluster = await start(project(SERVE, { ports: ["18080:80"] }));
  const rule = ["OUTPUT", "-p", "tcp", "--dport", "18080", "-j", "REJECT", "--reject-with", "tcp-reset"];
  execFileSync("iptables", ["-I", ...rule]);
  onTestFinished(() => void execFileSync("iptables", ["-D", ...rule]));
  await expect(fetch("http://127.0.0.1:18080/")).rejects.toThrow();

  await eventually(async () => {
    const socket = await cluster.connect("127.0.0.1", 18_080);
    socket.write("GET / HTTP/1.0\r\n\r\n");
    expect(await text(socket)).toMatch(/start\n$/);
  });
  await cluster.crash("db");
  await expect(cluster.connect("127.0.0.1", 18_080)).rejects.toThrow("ECONNREFUSED");
});

test.each([
  ["pinned", "found"],
  ["docker", "unknown"],
] as const)("with the DNS %s, the name of a crashed service is %s", async (composeDns, outcome) => {
  const app = { image: REDIS_IMAGE, init: true, command: "sleep 1000", labels: { "steppe.region": "us" } };
  const cluster = await start(project(SERVE, {}, { app }), { composeDns });
  await cluster.crash("db");
  const lookUp = "timeout 3 ping -c 1 -W 1 shop-db-1 2>&1 | grep -q ^PING && echo found || echo unknown";
  expect(docker("exec", `${cluster.networkName}-compose-app-1`, "sh", "-c", lookUp)).toBe(outcome);
});
