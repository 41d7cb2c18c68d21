import { afterAll, expect, test } from "vitest";
import { MUTANTS } from "../mutants/list.ts";
import { describeRate, detect, recordedRates, seedsToDefend } from "../mutants/rates.ts";
import { SeedThread } from "../pool.ts";

/** Declares a test for each mutant: it must be caught as often as recorded, or `catchesMax` times if that is fewer. */
export function testMutants(names: readonly string[], catchesMax: number = Number.POSITIVE_INFINITY): void {
  const rates = recordedRates();
  const thread = new SeedThread();
  afterAll(() => thread.close());
  test.each(names)("simulator: the checks notice that %s", async (name) => {
    const [recorded, mutant] = [rates.get(name), MUTANTS.get(name)];
    if (recorded === undefined || mutant === undefined) return expect.unreachable("run `npm run sim -- --mutants`");
    const catches = Math.min(recorded.caughtIn.length, catchesMax);
    const rate = await detect(thread, name, seedsToDefend(recorded), catches);
    const decay = `caught in ${describeRate(rate)} seeds; the record is ${describeRate(recorded)}`;
    expect(rate.caughtIn, decay).toHaveLength(catches);
    // The control: the failure is the mutant's only if the real code passes the same plan.
    const { report } = await thread.run({ plan: mutant.plan(rate.caughtIn[0] as number) });
    expect(report).toBe("");
  });
}
