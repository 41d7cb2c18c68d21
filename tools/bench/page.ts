// How soon the web page shows a long list.
import { registerBatchJobs, showJobs, startStage } from "../../test/ui/browser.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

export const page: Scenario = {
  name: "page",
  summary: "from a click to the first rows of 30,000 jobs in three regions (needs Chromium)",
  async run() {
    await using stage = await startStage({ servers: 1, clients: 0 });
    await Promise.all(stage.cluster.regions.map((region) => registerBatchJobs(region, 10_000)));
    const { tookMs } = await rounds(ROUNDS, async () => {
      await using tab = await stage.open("us");
      await tab.getByText("reachable", { exact: true }).first().waitFor();
      const began = performance.now();
      await showJobs(tab);
      return { tookMs: performance.now() - began };
    });
    return [{ title: "The list of 30,000 jobs, ms", columns: ["first rows"], rows: [[tookMs]] }];
  },
};
