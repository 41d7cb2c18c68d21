// An ordinary user's network under `cut`, and after the death of the processes that hold it.
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { chaosArguments } from "../support/dependent-service.ts";
import { AS_USER, home, node, processes, SMALL, steppe, useHome } from "./ordinary-user.ts";

useHome();

const state = () => JSON.parse(readFileSync(join(home, "cluster/state.json"), "utf8"));

test("a service in us that needs one in eu passes under cut eu, and the verdict suggests partition", async () => {
  const { code, output } = await steppe(chaosArguments("cut eu"));

  expect(code, output).toBe(0);
  expect(output).toContain("`partition`");
});

test("programs keep the user's ID, and a partition outlasts the death of the daemon and of the hub", async () => {
  expect(await steppe(["cluster", "up", "-network", ...SMALL])).toMatchObject({ code: 0 });
  const inside = (name: string, ...command: string[]) => steppe(["cluster", "exec", "-in", name, "--", ...command]);
  const ping = async (waitMs: number) =>
    (await inside("us", "busybox", "nc", `-w${waitMs / 1000}`, "10.77.2.1", "4647", "-e", "true")).code;
  expect((await inside("us", "grep", "-E", "^(Uid|CapEff)", "/proc/self/status")).output).toMatch(
    /Uid:\s54321.*\nCapEff:\s0+\n/,
  );
  expect(await ping(DEADLINE_MS)).toBe(0);
  await steppe(["cluster", "partition", "eu"]);

  process.kill(state().holder.pid, "SIGKILL");
  await eventually(async () => expect((await steppe(["cluster", "status"])).output).toContain("1  partition eu"));
  expect(await ping(1_000)).toBe(1);

  process.kill(state().cluster.network.hub.process.pid, "SIGKILL");
  await eventually(async () =>
    expect((await steppe(["cluster", "status"])).output).toMatch(/eu\/client-1 +crashed.*network has exited/s),
  );
  for (const region of ["us", "eu"]) await steppe(["cluster", "restart", region]);
  expect(await ping(1_000)).toBe(1);
  await steppe(["cluster", "heal"]);
  expect(await ping(DEADLINE_MS)).toBe(0);

  await steppe(["cluster", "down"]);
  await eventually(() => expect(processes()).toBe(""));
});

test("after SIGKILL of a test's process, nothing is left", async () => {
  const script = `const { Cluster } = await import("./dist/testing.js");
    const cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, network: true });
    await cluster.partition("eu");
    process.kill(process.pid, "SIGKILL");`;

  expect(spawnSync(node, ["--input-type=module", "-e", script], { ...AS_USER, stdio: "ignore" }).signal).toBe(
    "SIGKILL",
  );
  await eventually(() => expect(processes()).toBe(""));
});
