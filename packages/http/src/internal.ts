import type { AgentInformation } from "./deps.ts";

// For tests, here and in test/. Nothing that ships imports this.
export { type Path, pathsOf } from "./paths.ts";
export { prometheusText } from "./reply/metrics.ts";
export { operationsOf } from "./route.ts";
export { ROUTES } from "./routes.ts";

/** An agent that has nothing to tell, for tests. */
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
