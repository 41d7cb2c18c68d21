// A region of one server has no second clock to ask. Real servers show the rest, in test/servers/clocks.gate.test.ts.
import { expect, test } from "vitest";
import { planOf, run } from "../run.ts";

const YEAR_MS = 365 * 86_400_000;

async function runAlone(faults: Parameters<typeof run>[0]["faults"], calmMs: number): Promise<string[]> {
  const { world, seed } = planOf(1);
  const regions = [{ name: "eu", servers: 1, workers: 0, nodes: 3 }];
  const plan = { seed, calmMs, faults, world: { ...world, regions, skewMs: 0, drift: 0 } };
  const { failures, trace } = await run(plan, { verbose: true });
  expect(failures).toEqual([]);
  return trace.flatMap((line) => /server0#\d+ \w+: ((the clock|stepped).*?) \w*=?\S*$/.exec(line)?.[1] ?? []);
}

test("simulator: a lone server whose clock is a year ahead for a minute says so, and keeps the region's time", async () => {
  const wrong = { kind: "wrong-clock", machine: "eu-server0", ms: YEAR_MS, atMs: 3000, forMs: 60_000 } as const;
  expect(await runAlone([wrong], 64_000)).toEqual([
    "the clock of server eu-server0.eu is 8760h0m0s ahead of the region's time",
    "the clock agrees with the region's time",
  ]);
});

test("simulator: a lone server that starts with its clock a year ahead recovers once the clock is right", async () => {
  const wrong = { kind: "wrong-clock", machine: "eu-server0", ms: YEAR_MS, atMs: 4000, forMs: 5000 } as const;
  expect(await runAlone([{ kind: "crash", machine: "eu-server0", atMs: 3500, forMs: 1000 }, wrong], 10_000)).toEqual([
    "the clock of server eu-server0.eu is 8760h0m0s behind the region's time",
    "stepped the region's time to that of its clocks",
    "the clock agrees with the region's time",
  ]);
});
