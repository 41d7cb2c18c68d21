import { authToken } from "@steppe/api";
import type { CallerAccess } from "@steppe/model";
import type { Route, RouteRequest } from "../route.ts";

/** A route that is not bound to a declared method, and so has to state its own access rule. */
export interface AgentRoute extends Route {
  /** `public`: needs no token. `delegated`: the methods that it calls check the token. A check rejects to refuse. */
  readonly access: "public" | "delegated" | AccessCheck;
}

type AccessCheck = (request: RouteRequest) => Promise<void>;

export function requires(scope: "agent" | "node" | "operator", capability: string): AccessCheck {
  return async (request) => (await callerAccess(request, capability === "write"))?.require(scope, "", capability);
}

/** What the caller may do; undefined where access control is off. */
export async function callerAccess(request: RouteRequest, isWrite = false): Promise<CallerAccess | undefined> {
  return await request.deps.access?.(authToken(request.headers), request, isWrite);
}

export function guarded({ access, ...route }: AgentRoute): Route {
  if (typeof access === "string") return route;
  // Its token may come in the first message, which a check cannot see.
  if (route.websocket !== undefined) throw new Error(`websocket route ${route.route} must delegate its access check`);
  return { ...route, handle: (request) => access(request).then(() => route.handle(request)) };
}
