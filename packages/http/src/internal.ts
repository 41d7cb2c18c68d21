import type { AgentInformation } from "./deps.ts";

// Exports for tests, in packages and in test/. Production code does not import this file.
export { type Path, pathsOf } from "./paths.ts";
export { prometheusText } from "./reply/metrics.ts";
export { operationsOf } from "./route.ts";
export { ROUTES } from "./routes.ts";

/** Empty agent information, for tests. */
export const NO_AGENT: AgentInformation = {
  self: () => ({}),
  health: () => ({}),
  metrics: () => ({
    Timestamp: "",
    Gauges: [],
    Table: { Names: [], Rows: [] },
    Points: [],
    Counters: [],
    Samples: [],
  }),
};
