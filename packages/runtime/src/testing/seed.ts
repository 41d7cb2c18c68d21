/** Of every property test and fuzzer. Fixed, so that a failure repeats; `npm run test:search` draws fresh ones. */
export const SEED: number = Number(process.env.STEPPE_SEED ?? 1);

/** How many inputs a property test or fuzzer tries. `STEPPE_RUNS_FACTOR=10` asks for ten times the usual number. */
export function runs(usual: number): number {
  return usual * Number(process.env.STEPPE_RUNS_FACTOR ?? 1);
}
