import { anyPermission, authToken } from "@steppe/api";
import type { CallerAccess } from "@steppe/model";
import type { Route, RouteRequest } from "../route.ts";

/** A route that is not derived from a method declared in packages/api, and so has to state its own access rule. */
export interface AgentRoute extends Route {
  /**
   * `public` needs no token. `delegated` leaves the token check to the API methods that the handler calls. A function
   * throws to deny access.
   */
  readonly access: "public" | "delegated" | AccessCheck;
}

type AccessCheck = (request: RouteRequest) => Promise<void>;

export function requires(scope: "agent" | "node" | "operator", capability: string): AccessCheck {
  return async (request) => (await callerAccess(request, capability === "write"))?.require(scope, "", capability);
}

export async function requiresAnyPermission(request: RouteRequest): Promise<void> {
  const access = await callerAccess(request);
  if (access !== undefined) anyPermission(access);
}

/** The caller's permissions, or undefined if ACLs are disabled. */
export async function callerAccess(request: RouteRequest, isWrite = false): Promise<CallerAccess | undefined> {
  return await request.deps.access(authToken(request.headers), request, isWrite);
}

export function guarded({ access, ...route }: AgentRoute): Route {
  if (typeof access === "string") return route;
  // A websocket's token may arrive in its first message, which an access check cannot see.
  if (route.websocket !== undefined) throw new Error(`websocket route ${route.route} must delegate its access check`);
  return { ...route, handle: (request) => access(request).then(() => route.handle(request)) };
}
