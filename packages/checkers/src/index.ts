export * from "./availability.ts";
export * from "./exactly-once.ts";
export * from "./history.ts";
export * from "./job-register.ts";
export * from "./linearizable.ts";
export type { Anomaly, Judgement, Limits } from "./models/judgement.ts";
export * from "./models/models.ts";
export * from "./recovery.ts";
export * from "./shrink.ts";
