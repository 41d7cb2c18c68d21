import { ApiError, type OptionsFor, type Route, type Routes } from "@steppe/api-client";
import { apiAt } from "@steppe/cluster/api";
import { messageOf } from "../errors.ts";
import { type ChaosTarget, onAnyServer, type TargetProcess } from "./target.ts";

const TIMEOUT_MS = 3_000;

export function readRegion<R extends Route>(
  target: ChaosTarget,
  region: string,
  route: R,
  ...options: OptionsFor<R>
): Promise<Routes[R]> {
  return onAnyServer(target, region, (server) => callServer(target, server, route, ...options));
}

/** Bypasses the API proxy, whose faults are meant for the user's client. Errors name the server. */
export function callServer<R extends Route>(
  { token }: ChaosTarget,
  { id, directHttp }: TargetProcess,
  route: R,
  ...options: OptionsFor<R>
): Promise<Routes[R]> {
  const api = apiAt(directHttp, token, TIMEOUT_MS);
  return api.call(route, ...options).catch((cause: Error) => {
    if (cause instanceof ApiError) throw new Error(`${id} returned ${cause.status}: ${cause.message}`);
    const reason = cause.name === "AbortError" ? "timed out" : messageOf(cause);
    throw new Error(`${id} did not respond (${reason})`, { cause });
  });
}
