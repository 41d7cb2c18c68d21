import { SEED } from "@steppe/runtime/internal";
import { testAgentRestarts, testGeneratedJob, useBothSystems } from "./both-systems.ts";

/** No two values of `SEED` share a job. */
const JOBS = 50;
const JOBS_WITH_RESTARTS = 8;

useBothSystems();

for (let n = 0; n < JOBS; n++) testGeneratedJob(SEED * JOBS + n);
for (let n = 0; n < JOBS_WITH_RESTARTS; n++) testAgentRestarts(SEED * JOBS_WITH_RESTARTS + n);
