// Requests to the HTTP API of a region's servers.
import { ApiError, type OptionsFor, type ResponseOf, type Route } from "@steppe/api-client";
import { apiAt } from "../http/api.ts";
import type { JobTarget, TargetProcess } from "./target.ts";

const TIMEOUT_MS = 3_000;

export function runningServers({ parts }: JobTarget, region: string): TargetProcess[] {
  return parts.filter((it) => it.region === region && it.role === "server" && it.state === "running");
}

/** Tries all of a region's servers at once, so that one that hangs delays nothing. Resolves with the first success. */
export async function onAnyServer<T>(
  target: JobTarget,
  region: string,
  attempt: (server: TargetProcess) => Promise<T>,
): Promise<T> {
  const servers = runningServers(target, region);
  if (servers.length === 0) throw new Error(`no server in ${region} is running`);
  return await Promise.any(servers.map(attempt)).catch((cause: AggregateError) => {
    throw new Error([...new Set(cause.errors.map(({ message }: Error) => message))].join("; "), { cause });
  });
}

export function readRegion<R extends Route>(
  target: JobTarget,
  region: string,
  route: R,
  ...options: OptionsFor<R>
): Promise<ResponseOf<R>> {
  return onAnyServer(target, region, (server) => callServer(target, server, route, ...options));
}

/** Bypasses the API proxy, whose faults are meant for the user's client. Errors name the server. */
export function callServer<R extends Route>(
  target: JobTarget,
  server: TargetProcess,
  route: R,
  ...options: OptionsFor<R>
): Promise<ResponseOf<R>> {
  const { id, directHttp } = server;
  return apiAt(directHttp, target.token, TIMEOUT_MS)
    .call(route, ...options)
    .catch((cause: Error) => {
      if (cause instanceof ApiError) throw new Error(`${id} returned ${cause.status}: ${cause.message}`);
      throw new Error(`${id} did not respond (${cause.message})`, { cause });
    });
}
