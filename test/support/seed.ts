// Every test file loads this first.
import { runs, SEED } from "@steppe/runtime/internal";
import fc from "fast-check";

/** Inputs that each fuzzer tries. */
export const FUZZ_RUNS: number = runs(2_000);

fc.configureGlobal({ seed: SEED, numRuns: runs(100) });
