// How soon a majority of three servers serves after a power loss. A lost write ends the run.
import { type PowerLoss, playPowerLosses } from "../../test/servers/majority-sync.ts";
import { figure, median, type Scenario } from "./scenario.ts";

const COUNT = Number(process.env.BENCH_COUNT ?? 100);
const OUTAGE_MAX_S = 15;

export const powerLosses: Scenario = {
  name: "power-losses",
  summary: `BENCH_COUNT seeded power losses of three servers; fails if a majority takes over ${OUTAGE_MAX_S} s to serve`,
  async run() {
    const losses: PowerLoss[] = [];
    const seeds = Array.from({ length: COUNT }, (_, n) => n + 1);
    const onLoss = (loss: PowerLoss): void => {
      losses.push(loss);
      const times = `${figure(loss.outageMs / 1000)} s, the third after ${figure(loss.rejoinMs / 1000)} s more`;
      console.error(`seed ${loss.seed}, ${loss.servers} of 3 without power: a majority serves after ${times}`);
    };
    await playPowerLosses(seeds, { onLoss });
    const rows = [...Map.groupBy(losses, ({ servers }) => servers)]
      .sort(([a], [b]) => a - b)
      .map(([servers, all]) => [
        String(servers),
        figure(all.length),
        median(all.map(({ outageMs }) => outageMs / 1000)),
        median(all.map(({ rejoinMs }) => rejoinMs / 1000)),
      ]);
    return [
      {
        title: `Power losses: none of ${figure(losses.at(-1)?.acknowledged ?? 0)} acknowledged writes was lost`,
        columns: ["servers without power", "losses", "until a majority serves, s", "then until the third serves, s"],
        rows,
        hasFailed: losses.some(({ outageMs }) => outageMs > OUTAGE_MAX_S * 1000),
      },
    ];
  },
};
