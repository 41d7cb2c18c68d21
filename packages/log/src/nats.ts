// A separate entry point for the code that needs NATS, so that a process without NATS does not load the client library.

export type { NatsConnection } from "@nats-io/nats-core";
export { createNatsBus } from "./bus/nats-bus.ts";
export { type JetStreamLogOptions, openJetStreamLog } from "./jetstream/jetstream-log.ts";
export {
  inspectNode,
  isUnrouted,
  type LogReplicaState,
  metadataGroup,
  type NodeState,
  removeNode,
  type StreamGroup,
  setReplicas,
  stepDownFromCluster,
  stepDownFromStreams,
  streamGroups,
  transferLeadership,
} from "./jetstream/nats-admin.ts";
export { connectNats, type NatsOptions } from "./jetstream/nats-connection.ts";
export {
  canStartElections,
  EARLY_ELECTIONS_VERSION,
  earlyElectionsOff,
  METADATA_GROUP,
  pingNode,
  type RaftView,
  raftViews,
  startElection,
} from "./jetstream/nats-raft.ts";
export { lacksNodesFor, logStreams, openRegionLogs } from "./jetstream/region-logs.ts";
export { regionNames } from "./jetstream/region-name.ts";
