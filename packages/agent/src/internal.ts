// Exports for tests, in packages and in test/. Production code does not import this file.

export { type GuardedRegion, openGuardedRegion } from "./testing/guarded-region.ts";
export { type HttpAnswer, type HttpRegion, openHttpRegion } from "./testing/http-region.ts";
export { type JoinedRegion, openJoinedRegion } from "./testing/joined-region.ts";
export { type LocalRegion, memoryKeyFolder, openLocalRegion } from "./testing/local-region.ts";
