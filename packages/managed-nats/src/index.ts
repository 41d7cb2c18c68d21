export type { ManagedNatsDeps } from "./managed-nats.ts";
export { ManagedNats, startManagedNats } from "./managed-nats.ts";
export type { ManagedNatsConfig, RegionRoster } from "./settings.ts";
