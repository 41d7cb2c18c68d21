export type { ManagedNatsDeps } from "./managed-nats.ts";
export { ManagedNats, startManagedNats } from "./managed-nats.ts";
export type { ManagedNatsConfig } from "./settings.ts";
