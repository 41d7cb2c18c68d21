export { ApiClient, type Connection } from "./api-client.ts";
export type { CallOptions, OptionsFor } from "./method.ts";
