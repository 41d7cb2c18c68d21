// For tests, here and in test/. Nothing that ships imports this.

export { type GuardedRegion, openGuardedRegion } from "./testing/guarded-region.ts";
export { type HttpAnswer, type HttpRegion, openHttpRegion } from "./testing/http-region.ts";
export { type LocalRegion, memoryKeyFolder, openLocalRegion } from "./testing/local-region.ts";
