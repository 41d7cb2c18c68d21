import { Capacity } from "@steppe/concurrency";
import type { FastifyInstance } from "fastify";
import { createFastify } from "./create-fastify.ts";
import type { HttpDeps } from "./deps.ts";
import { completeOptions, type HttpOptions } from "./options.ts";
import { admission } from "./plugins/admission.ts";
import { batching } from "./plugins/batching.ts";
import { capConnections } from "./plugins/connection-cap.ts";
import { counting } from "./plugins/counting.ts";
import { errors } from "./plugins/errors.ts";
import { openRequests } from "./plugins/open-requests.ts";
import { responseHeaders } from "./plugins/response-headers.ts";
import { routing } from "./plugins/routing.ts";
import { shutdown } from "./plugins/shutdown.ts";
import { websockets } from "./plugins/websockets.ts";
import { replies } from "./reply/send.ts";
import type { AppContext } from "./request.ts";
import { pageRoutes } from "./routes/page.ts";
import { ROUTES } from "./routes.ts";

/** Hooks of the same phase run in this order. */
const PLUGINS = [replies, errors, counting, admission, batching, websockets, responseHeaders, shutdown];

/** Builds the HTTP API. The caller makes it listen; tests can use `inject` instead. */
export function buildApp(deps: HttpDeps, options: HttpOptions = {}): FastifyInstance {
  const { capacity = new Capacity(deps.clock, deps.logger) } = deps;
  const context: AppContext = { deps, capacity, options: completeOptions(options), held: new Set(), isClosing: false };
  options.onChange?.((changed) => {
    context.options = completeOptions({ ...options, ...changed });
  });
  const app = createFastify(options.tls);
  capConnections(app.server, () => context.options.connsPerClientMax, deps.clock, options.tls === undefined);
  // Called directly: `register` would confine each plugin's hooks to its own routes.
  for (const plugin of PLUGINS) plugin(app, context);
  routing(app, context, [...ROUTES, ...pageRoutes(options.page)]);
  openRequests(app, context);
  return app;
}
