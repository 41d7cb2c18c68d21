// What default tracing costs. Two regions take writes at the same time, so that the machine's noise hits both alike.
import { steppeFrom } from "../../test/nomad-parity/systems.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { ROUNDS, rounds, SECONDS } from "./live/rounds.ts";
import { needWrk, wrk } from "./live/wrk.ts";
import { Region, STEPPE } from "./nomad/region.ts";
import type { Scenario } from "./scenario.ts";

const WARM_UP_SECONDS = 12;
const BODY = JSON.stringify({ Job: mockTaskJob("@", { count: 0 }) });

export const tracing: Scenario = {
  name: "tracing",
  summary: "replicated writes with default tracing, beside those with STEPPE_TRACING=off",
  async run() {
    needWrk();
    const { on, off, percent } = await rounds(ROUNDS, (round) => measure(round % 2 === 0));
    const columns = ["traced, writes/s", "not traced, writes/s", "cost, %"];
    return [{ title: "Tracing, three servers, 32 at once", columns, rows: [[on, off, percent]] }];
  },
};

/** The region that starts first may have an advantage, so the rounds take turns. */
async function measure(isTracedFirst: boolean): Promise<Record<"on" | "off" | "percent", number>> {
  await using traced = new Region(STEPPE);
  await using untraced = new Region({ ...STEPPE, launch: (file) => steppeFrom(file, { STEPPE_TRACING: "off" }) });
  const regions = isTracedFirst ? [traced, untraced] : [untraced, traced];
  await Promise.all(regions.map((it) => it.start(3)));
  const urls = await Promise.all(regions.map(async (it) => `${(await it.leader()).http}/v1/jobs`));
  const load = (prefix: string, seconds: number) =>
    Promise.all(
      urls.map(
        async (url) => (await wrk({ url, concurrency: 32, seconds, register: { prefix, body: BODY } })).perSecond,
      ),
    );
  await load("warm", WARM_UP_SECONDS);
  const rates = await load("measured", SECONDS);
  const [on = 0, off = 0] = isTracedFirst ? rates : rates.reverse();
  return { on, off, percent: 100 * (1 - on / off) };
}
