// What large or odd requests of one client cost another one: the longest that it waits for an answer meanwhile.

import { startAgent } from "../../test/support/steppe.ts";
import { OtherClient } from "./live/other-client.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import { BURDENS, type Burden } from "./load/burdens.ts";
import type { Scenario } from "./scenario.ts";

export const pauses: Scenario = {
  name: "pauses",
  summary: "agent -dev: the longest wait of another client while one asks for something large or odd",
  async run() {
    const rows = [];
    const wanted = process.env.BENCH_CASE ?? "";
    for (const burden of BURDENS.filter(({ name }) => name.includes(wanted))) {
      rows.push([burden.name, (await rounds(ROUNDS, () => once(burden))).ms]);
    }
    return [
      {
        title: "Longest wait for GET /v1/status/leader meanwhile",
        columns: ["what another client asks for", "ms"],
        rows,
      },
    ];
  },
};

/** On an agent that has just started: what it does for the first time is slowest. */
async function once({ prepare, request }: Burden): Promise<{ ms: number }> {
  const agent = await startAgent("-dev");
  try {
    await prepare?.(agent.http);
    await using other = await OtherClient.open(agent.http);
    await request(agent.http);
    return { ms: await other.worstMs() };
  } finally {
    await agent.process.stop(60_000);
  }
}
