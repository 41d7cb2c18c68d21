import fc from "fast-check";

/** Of every property test and fuzzer. Fixed, so that a failure repeats; `npm run test:search` draws a fresh one. */
export const SEED: number = Number(process.env.STEPPE_SEED ?? 1);

/** Inputs that each fuzzer tries. */
export const FUZZ_RUNS: number = Number(process.env.STEPPE_FUZZ_RUNS ?? 2_000);

fc.configureGlobal({ seed: SEED });
