export * from "./availability.ts";
export * from "./exactly-once.ts";
export * from "./history.ts";
export * from "./job-register.ts";
export * from "./linearizable.ts";
export * from "./recovery.ts";
export * from "./shrink.ts";
