// For tests and benchmarks: a small cluster on the real state machine.
export { FailoverWorld } from "./testing/failover-world.ts";
export { World } from "./testing/world.ts";
