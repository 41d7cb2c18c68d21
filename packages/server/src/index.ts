export { type Agent, startAgent } from "./agent/agent.ts";
export { connectOverGrpc } from "./agent/client.ts";
export { runAgent } from "./agent/run-agent.ts";
export { runSimulatedNodes } from "./agent/run-simulated-nodes.ts";
export { type AgentConfig, type ConfigOverrides, devConfig, type LoadedConfig, loadConfig } from "./config/index.ts";
export type { Packing } from "./copies/packing.ts";
export { RegionCopy } from "./copies/region-copy.ts";
export { askForRebuild, type InspectedLog, inspectLog } from "./replica/inspect-log.ts";
export {
  type OpenRegion,
  openRegion,
  type RegionConnection,
  type RegionConnection as RegionEnds,
} from "./replica/open-region.ts";
export { type OpenedReplica, openReplica } from "./replica/open-replica.ts";
export { serverFolder } from "./replica/operator-files.ts";
export { settleAndFollow } from "./replica/settle-and-follow.ts";
export { type Server, startServer } from "./server/server.ts";
export { ServerKeeper, type StartNeeds } from "./server/server-keeper.ts";
export { compact, compactHere } from "./snapshots/compactor.ts";
export { type InspectedSnapshot, inspectSnapshot } from "./snapshots/inspect-snapshot.ts";
export { takeSnapshot } from "./snapshots/snapshots.ts";
export { runWorker } from "./worker/run-worker.ts";
export { startWorkers, type WorkerParts, type Workers } from "./worker/workers.ts";
