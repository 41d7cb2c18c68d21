export { type BlockingOptions, blockingQuery, type Found, hashedIndex } from "./blocking-query.ts";
export { type EntryEvents, EventRing } from "./events/event-ring.ts";
export { type EventQuery, type EventSource, eventStream, topicFilter } from "./events/event-stream.ts";
export { LIVENESS, Watches, type WatchKey, type WatchKind } from "./watches.ts";
