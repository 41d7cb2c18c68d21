export { default as Fifo } from "denque";
export { Alarm } from "./alarm.ts";
export { Capacity, type Limit, type RequestKind, type Ticket } from "./capacity.ts";
export type { Mutex } from "./mutex.ts";
export { createMutex } from "./mutex.ts";
export { backoffMs, exponentialMs, RETRY_MS, retry } from "./retry.ts";
export { orAborted, pause, timer, untilAborted, within } from "./waiting.ts";
