export type { FastifyInstance } from "fastify";
export { type AgentArguments, answerOfAgent } from "./agent-answers.ts";
export { buildApp } from "./build-app.ts";
export type {
  AgentControls,
  AgentHealth,
  AgentInformation,
  ClientControls,
  Gauge,
  GaugeRow,
  GaugeTable,
  HttpDeps,
  LogLevel,
  LogLine,
  MetricsSnapshot,
  PartHealth,
  RegionServices,
  SchedulerSettings,
  ServerControls,
} from "./deps.ts";
export { buildMetricsApp } from "./metrics-app.ts";
export type { ChangeableOptions, CorsOptions, HttpOptions } from "./options.ts";
