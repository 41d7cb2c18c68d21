import { Payload } from "@steppe/api";
import { METHOD_ROUTES } from "./bind.ts";
import { type Route, redirect } from "./route.ts";
import { type AgentRoute, guarded } from "./routes/access.ts";
import { agentRoutes } from "./routes/agent.ts";
import { agentClusterRoutes } from "./routes/agent-cluster.ts";
import { agentDebugRoutes } from "./routes/agent-debug.ts";
import { agentSchedulerRoutes } from "./routes/agent-schedulers.ts";
import { autopilotHealthRoute } from "./routes/autopilot.ts";
import { clientRoutes } from "./routes/client.ts";
import { clientFileRoutes } from "./routes/client-files.ts";
import { regionRoutes } from "./routes/known-regions.ts";
import { metricsRoute } from "./routes/metrics.ts";
import { parseJobRoute } from "./routes/parse-job.ts";
import { snapshotRoutes } from "./routes/snapshot.ts";
import { terminalRoutes } from "./routes/terminal-requests.ts";
import { routesWithoutBacking } from "./routes/without-backing.ts";

/** The OpenAPI document, generated on the first request for it. */
let document: Payload | undefined;

const AGENT_ROUTES: readonly AgentRoute[] = [
  ...agentRoutes,
  ...agentClusterRoutes,
  ...agentDebugRoutes,
  ...agentSchedulerRoutes,
  ...clientRoutes,
  ...clientFileRoutes,
  ...regionRoutes,
  ...routesWithoutBacking,
  ...snapshotRoutes,
  ...terminalRoutes,
  autopilotHealthRoute,
  metricsRoute,
  parseJobRoute,
  {
    route: "GET /",
    summary: "Redirect to the web UI",
    returns: { status: 307 },
    headers: ["Location"],
    access: "public",
    handle: () => redirect(307, "ui/"),
  },
  {
    route: "GET /v1/openapi.json",
    isSteppeOnly: true,
    summary: "Read this OpenAPI document",
    returns: { json: "struct" },
    access: "public",
    async handle({ deps }) {
      // Loaded on use, because it brings the descriptions of all fields.
      const { openApiDocument } = await import("./openapi/document.ts");
      document ??= new Payload(JSON.stringify(openApiDocument(ROUTES, deps.controls.version)));
      return { body: document };
    },
  },
];

/** Every route of the API. The app serves these, and the OpenAPI document describes them. */
export const ROUTES: readonly Route[] = [...METHOD_ROUTES, ...AGENT_ROUTES.map(guarded)];
