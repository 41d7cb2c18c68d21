// Exports for this repository's own tests, which run standalone agents and inspect a cluster's internals.

export type { LocalProcess } from "./backends/process/local-process.ts";
export { steppeCommand } from "./host/command.ts";
export { identify, isRunning } from "./host/identity.ts";
export { endProcesses, FOLDER_VARIABLE } from "./lifecycle/end-processes.ts";
export { LINES_KEPT, type LogLine, parseLine } from "./logs/log-reader.ts";
