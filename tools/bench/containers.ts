// What the node agent adds to a container's start, and how soon a restarted agent has its containers back.
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "@steppe/cluster";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { findEngine } from "../../test/docker/engine.ts";
import {
  areReattached,
  containers,
  docker,
  IMAGE,
  purgeJobs,
  runSleepers,
  SLEEP,
  startsOf,
} from "../../test/docker/sleepers.ts";
import { importSmallImage } from "../../test/docker/small-image.ts";
import { startAgent } from "../../test/support/steppe.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

export const containerTimes: Scenario = {
  name: "containers",
  summary: "a container's start beside `docker run`; reattaching 50 after kill -9 of the agent (needs Docker)",
  async run() {
    process.env.DOCKER_HOST = findEngine();
    importSmallImage(IMAGE);
    const folder = mkdtempSync(join(tmpdir(), "steppe-bench-"));
    const start = () => startAgent("-dev", "-data-dir", folder);
    let agent = await start();
    try {
      const { engine, steppe, ratio } = await rounds(10, () => startTimes(agent.http));
      const allocations = await runSleepers(agent.http, "many", 50);
      const { back } = await rounds(ROUNDS, async () => {
        await agent.process.kill();
        const began = performance.now();
        agent = await start();
        await until("all tasks are reattached", () => areReattached(agent.http, allocations), { timeoutMs: 60_000 });
        return { back: performance.now() - began };
      });
      const columns = ["start by docker run", "start by Steppe", "ratio", "50 reattached"];
      return [{ title: "Containers, ms", columns, rows: [[engine, steppe, ratio, back]] }];
    } finally {
      await purgeJobs(agent.http);
      await agent.process.stop(30_000);
      removeTreeSync(folder);
      docker("rmi", IMAGE);
    }
  },
};

/** From the command, or the registration, to the start time that the engine records. */
async function startTimes(http: string): Promise<Record<"engine" | "steppe" | "ratio", number>> {
  const startOf = (ids: readonly string[]) => Date.parse(startsOf(ids)[0] ?? "");
  const runAt = Date.now();
  const id = docker("run", "-d", IMAGE, ...SLEEP);
  const engine = startOf([id]) - runAt;
  docker("rm", "-f", id);
  const registeredAt = Date.now();
  await runSleepers(http, `one-${registeredAt}`, 1);
  const steppe = startOf(containers()) - registeredAt;
  await purgeJobs(http);
  return { engine, steppe, ratio: steppe / engine };
}
