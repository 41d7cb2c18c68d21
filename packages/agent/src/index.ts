export { startAgent } from "./agent.ts";
export { connectOverGrpc } from "./client.ts";
export type { AgentConfig } from "./config/config.ts";
export { devConfig, loadConfig } from "./config/load.ts";
export { runAgent } from "./run-agent.ts";
export { runSimulatedNodes } from "./run-simulated-nodes.ts";
export { runWorker } from "./run-worker.ts";
export { type Server, startServer } from "./server/server.ts";
export { ServerKeeper, type StartNeeds } from "./server/server-keeper.ts";
