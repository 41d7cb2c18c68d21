// For tests of this and other packages: complete, canonical messages.
export { anyCodePoint } from "./testing/code-point.ts";
export { mockBatchJob, mockJob, mockNode, mockSystemJob } from "./testing/fixtures.ts";
export { fieldsOf, jsonOf } from "./testing/json-arbitrary.ts";
export { PERIODIC_JOB, SEED_JOB, TASK_NETWORK_JOB } from "./testing/older-jobs.ts";
