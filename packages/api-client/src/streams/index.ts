export { openEvents } from "./event-lines.ts";
export { type ClusterEvent, type EventOptions, events } from "./events.ts";
export { readFrames } from "./frames.ts";
export { type JobLogLine, type JobLogOptions, jobLogs } from "./job-logs.ts";
export { splitLines } from "./lines.ts";
export { type LogOptions, logs, type ReadOptions, readBytes } from "./read-file.ts";
