// What a cluster adds to the start of a Compose project, and how long a cluster of containers takes by itself.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { composeIn, prepareCompose, SHOP, SHOP_URL } from "../../test/docker/compose-projects.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

export const compose: Scenario = {
  name: "compose",
  summary: "chaos run -compose until its test begins, beside docker compose up; cluster up -docker (needs Docker)",
  async run() {
    prepareCompose();
    // The first round builds the images.
    await oneRound();
    const { alone, chaos, later, cluster } = await rounds(ROUNDS, oneRound);
    composeIn(SHOP, "down", "--rmi=local");
    const rows = [
      ["docker compose up --wait", alone],
      ["chaos run -compose, until the first fault can be injected", chaos],
      ["the difference", later],
      ["cluster up -docker", cluster],
    ];
    return [{ title: "Compose and containers", columns: ["command", "ms from exec"], rows }];
  },
};

async function oneRound(): Promise<Record<"alone" | "chaos" | "later" | "cluster", number>> {
  const [command = "", ...first] = await steppeCommand();
  const folder = mkdtempSync(join(tmpdir(), "steppe-bench-"));
  // As bin/steppe sets it.
  const env = { NODE_COMPILE_CACHE: join(import.meta.dirname, "../../.cache/compile"), ...process.env };
  const steppe = (...args: readonly string[]): string =>
    execFileSync(command, [...first, ...args, "-json", "-dir", join(folder, "cluster")], {
      env,
      encoding: "utf8",
      stdio: "pipe",
    });

  const alone = timed(() => composeIn(SHOP, "up", "--wait"));
  composeIn(SHOP, "down", "--timeout=0");

  const test = ["-probe", SHOP_URL, "-fault", "partition eu -at 0s -for 1s", "-duration", "2s"];
  const begun = Date.now();
  const { startedAt } = JSON.parse(
    steppe("chaos", "run", "-compose", SHOP, ...test, "-report", join(folder, "report")),
  );
  const chaos = Date.parse(startedAt) - begun;

  const cluster = timed(() => steppe("cluster", "up", "-docker", "-http-port", "0"));
  steppe("cluster", "down");
  rmSync(folder, { recursive: true });
  return { alone, chaos, later: chaos - alone, cluster };
}

function timed(action: () => unknown): number {
  const begun = performance.now();
  action();
  return performance.now() - begun;
}
