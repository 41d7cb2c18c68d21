// For this repository's own tests: a lone agent, and what a cluster is made of.
export { chooser, dealer } from "./chaos/random-steps.ts";
export { steppeCommand } from "./command.ts";
export { endProcesses, FOLDER_VARIABLE } from "./end-processes.ts";
export { identify, isRunning } from "./identity.ts";
export { ProcessPart } from "./lifecycle/process-part.ts";
export { LINES_KEPT, type LogLine, parseLine } from "./log-line.ts";
