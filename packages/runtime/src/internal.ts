// The kit for tests of all packages: time that stands still, numbers by a seed, a logger that remembers, disks that
// fail, and waits.

export { watchChildProcesses } from "./testing/child-processes.ts";
export { exhaustDescriptors, limitDescriptors } from "./testing/descriptor-limit.ts";
export { DEADLINE_MS, eventually, until } from "./testing/eventually.ts";
export { countReachable } from "./testing/reachable.ts";
export { type LoggedLine, type RecordingLogger, recordingLogger } from "./testing/recording-logger.ts";
export { runs, SEED } from "./testing/seed.ts";
export { seededRandom } from "./testing/seeded-random.ts";
export { type SmallDisk, smallDisk } from "./testing/small-disk.ts";
export { createStepClock, START_NS, type StepClock, settle } from "./testing/step-clock.ts";
export { unprivileged } from "./testing/unprivileged.ts";
