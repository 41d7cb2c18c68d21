// The network of a cluster of processes for an ordinary user, who gets it through a user namespace.
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { chaosArguments, dependentService } from "../support/dependent-service.ts";

const UID = 54_321;
const SMALL = ["-regions", "us,eu", "-nats-nodes", "0", "-http-port", "0"];
const home = mkdtempSync(join(tmpdir(), "steppe-user-"));
const node = join(home, "node");

/** The checkout may be in a directory that only root can enter. */
beforeAll(async () => {
  const root = join(import.meta.dirname, "../..");
  cpSync(process.execPath, node);
  cpSync(dirname((await steppeCommand()).at(-1) as string), join(home, "dist"), { recursive: true });
  cpSync(join(root, "package.json"), join(home, "package.json"));
  for (const [name, text] of Object.entries(dependentService({ node }))) writeFileSync(join(home, name), text);
  execFileSync("chown", ["-R", `${UID}:${UID}`, home]);
});

afterAll(async () => {
  await steppe(["cluster", "down"]);
  rmSync(home, { recursive: true });
});

const AS_USER = { uid: UID, gid: UID, cwd: home, env: { HOME: home, PATH: "/usr/bin:/bin" } };

function steppe(args: readonly string[], PATH = AS_USER.env.PATH): Promise<{ code: unknown; output: string }> {
  const options = { ...AS_USER, env: { ...AS_USER.env, PATH } };
  return new Promise((resolve) => {
    execFile(node, ["dist/steppe.js", ...args.toSpliced(2, 0, "-dir", "cluster")], options, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    );
  });
}

/** The user's processes, without zombies. */
const processes = () => spawnSync("pgrep", ["-a", "-r", "R,S,D,T", "-u", String(UID)], { encoding: "utf8" }).stdout;
const state = () => JSON.parse(readFileSync(join(home, "cluster/state.json"), "utf8"));

test("a service in us that needs one in eu fails under partition eu, and nothing is left", async () => {
  const { code, output } = await steppe(chaosArguments("partition eu"));

  expect(code, output).toBe(3);
  expect(output).toContain("502");
  await eventually(() => expect(processes()).toBe(""));
});

test("it passes under cut eu, and the verdict says why", { tags: ["slow"] }, async () => {
  const { code, output } = await steppe(chaosArguments("cut eu"));

  expect(code, output).toBe(0);
  expect(output).toContain("`partition`");
});

test("where user namespaces are denied, the run is refused with the remedy before anything starts", async () => {
  // What Ubuntu's default policy leads to.
  mkdirSync(join(home, "denied"));
  writeFileSync(
    join(home, "denied/unshare"),
    "#!/bin/sh\necho 'unshare: write failed /proc/self/uid_map: Operation not permitted'; exit 1",
  );
  chmodSync(join(home, "denied/unshare"), 0o755);
  const { code, output } = await steppe(chaosArguments("partition eu"), `${home}/denied:/usr/bin:/bin`);

  expect(code, output).toBe(1);
  expect(output).toMatch(/apparmor_restrict_unprivileged_userns=0.*-docker/);
  expect(output).not.toContain("Starting us");
});

test("where a user namespace has no capabilities, as under AppArmor, up gives the same remedy", async () => {
  mkdirSync(join(home, "powerless"));
  writeFileSync(join(home, "powerless/unshare"), '#!/bin/sh\nshift 3; exec /usr/bin/unshare --map-current-user "$@"', {
    mode: 0o755,
  });
  const { code, output } = await steppe(["cluster", "up", "-network", ...SMALL], `${home}/powerless:/usr/bin:/bin`);

  expect(code, output).toBe(1);
  expect(output).toMatch(/EPERM.*sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0/);
});

test("programs keep the user's ID, and a partition outlasts the death of the daemon and of the hub", {
  tags: ["slow"],
}, async () => {
  expect(await steppe(["cluster", "up", "-network", ...SMALL])).toMatchObject({ code: 0 });
  const inside = (name: string, ...command: string[]) => steppe(["cluster", "exec", "-in", name, "--", ...command]);
  const ping = async () => (await inside("us", "busybox", "nc", "-w1", "10.77.2.1", "4647", "-e", "true")).code;
  expect((await inside("us", "grep", "-E", "^(Uid|CapEff)", "/proc/self/status")).output).toMatch(
    /Uid:\s54321.*\nCapEff:\s0+\n/,
  );
  expect(await ping()).toBe(0);
  await steppe(["cluster", "partition", "eu"]);

  process.kill(state().holder.pid, "SIGKILL");
  await eventually(async () => expect((await steppe(["cluster", "status"])).output).toContain("1  partition eu"));
  expect(await ping()).toBe(1);

  process.kill(state().cluster.network.hub.process.pid, "SIGKILL");
  await eventually(async () =>
    expect((await steppe(["cluster", "status"])).output).toMatch(/eu\/client-1 +crashed.*network has exited/s),
  );
  for (const region of ["us", "eu"]) await steppe(["cluster", "restart", region]);
  expect(await ping()).toBe(1);
  await steppe(["cluster", "heal"]);
  expect(await ping()).toBe(0);

  await steppe(["cluster", "down"]);
  await eventually(() => expect(processes()).toBe(""));
});

test("after SIGKILL of a test's process, nothing is left", { tags: ["slow"] }, async () => {
  const script = `const { Cluster } = await import("./dist/testing.js");
    const cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, network: true });
    await cluster.partition("eu");
    process.kill(process.pid, "SIGKILL");`;

  expect(spawnSync(node, ["--input-type=module", "-e", script], { ...AS_USER, stdio: "ignore" }).signal).toBe(
    "SIGKILL",
  );
  await eventually(() => expect(processes()).toBe(""));
});
