export { ApiClient, type Connection } from "./api-client.ts";
export { eventLineOf } from "./body.ts";
export type { CallOptions, OptionsFor } from "./method.ts";
