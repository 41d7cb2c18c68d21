import { SEED } from "@steppe/runtime/internal";
import { testGeneratedJob, useBothSystems } from "./both-systems.ts";

/** About three minutes' worth. No two values of `SEED` share a job. */
const JOBS = 50;

useBothSystems();

for (let n = 0; n < JOBS; n++) testGeneratedJob(SEED * JOBS + n);
