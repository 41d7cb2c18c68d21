// How long `steppe cluster up` takes for its default shape, as published.
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

export const cluster: Scenario = {
  name: "cluster",
  summary: "steppe cluster up until three regions are ready; stopping, resuming and erasing them",
  async run() {
    // The first start fills the compile cache.
    await oneLife();
    const { up, keep, resume, down } = await rounds(ROUNDS, oneLife);
    const rows = [
      ["up: three regions ready", up],
      ["down -keep", keep],
      ["up, resuming", resume],
      ["down", down],
    ];
    return [{ title: "Local cluster", columns: ["command", "ms from exec to exit"], rows }];
  },
};

async function oneLife(): Promise<Record<"up" | "keep" | "resume" | "down", number>> {
  const [command = "", ...first] = await steppeCommand();
  const folder = await mkdtemp(join(tmpdir(), "steppe-bench-"));
  // As bin/steppe sets it.
  const env = { NODE_COMPILE_CACHE: join(import.meta.dirname, "../../.cache/compile"), ...process.env };
  const timed = (...args: readonly string[]): number => {
    const begun = performance.now();
    execFileSync(command, [...first, "cluster", ...args, "-json", "-dir", folder], { env });
    return performance.now() - begun;
  };
  const times = { up: timed("up", "-http-port", "0"), keep: 0, resume: 0, down: 0 };
  try {
    times.keep = timed("down", "-keep");
    times.resume = timed("up");
  } finally {
    times.down = timed("down");
    await rm(folder, { recursive: true });
  }
  return times;
}
