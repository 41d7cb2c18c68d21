export {
  type ClientConfig,
  type ConsulConfig,
  DRIVER_NAMES,
  type DriverName,
  type ReservedConfig,
  type VaultConfig,
} from "./config.ts";
export { chooseDrivers, type DriverChoice } from "./drivers/choose-drivers.ts";
export { envRulesOf } from "./drivers/client-options.ts";
export { AllocationLease, type AllocationLeaseDeps, type LeaseGrant } from "./fence/allocation-lease.ts";
export { type AgentDeps, type AgentStats, createAgent, type NodeAgent } from "./node/agent.ts";
export type { Connect, NodeAgentServer } from "./server-api.ts";
export { type SimulatedNodes, type SimulatedStats, type SimulateOptions, simulateNodes } from "./simulated-nodes.ts";
export { renderAddressTemplate } from "./template/functions/sockaddr.ts";
