export { type InterfaceAddress, parseEndpoint } from "./addresses.ts";
export { type CompiledConfig, compileConfig, type Machine } from "./compile.ts";
export { atPort } from "./compile-managed-nats.ts";
export type {
  AgentConfig,
  ClientConfig,
  ClientGcConfig,
  CorsConfig,
  HostVolumeConfig,
  HttpConfig,
  LogLevel,
  ReservedResources,
  TlsConfig,
} from "./config.ts";
export { DEFAULTS, DEV_DEFAULTS } from "./defaults.ts";
export { compileSettings, devConfig, type LoadedConfig, loadConfig, parseSettings, readSettings } from "./load.ts";
export { readMachine } from "./machine.ts";
export type { ConfigOverrides } from "./overrides.ts";
export type { Settings } from "./settings.ts";
