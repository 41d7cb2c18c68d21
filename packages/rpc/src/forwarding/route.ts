// Decides whether a request is served locally, forwarded or refused. Pure.
import { SteppeError } from "@steppe/model";
import { whyTooOld } from "@steppe/model/version";
import type { RegionServer } from "../members/directory.ts";

export interface RegionView {
  knows(region: string): boolean;
  /** The region's live servers, followed by those whose last connection failed. */
  servers(region: string): readonly RegionServer[];
}

export type Route =
  | { readonly kind: "local" }
  | { readonly kind: "forward"; readonly region: string; readonly servers: readonly RegionServer[] }
  | { readonly kind: "refuse"; readonly error: SteppeError };

/** The region name that jobs and tools use when none is configured. */
const GLOBAL = "global";

/** A request that another region has already `forwarded` is never forwarded again. */
export function routeRequest(
  request: { readonly region: string; readonly forwarded: boolean },
  self: { readonly region: string },
  directory: RegionView,
): Route {
  const { region } = request;
  if (region === "" || region === self.region) return { kind: "local" };
  if (region === GLOBAL && !directory.knows(GLOBAL)) return { kind: "local" };
  if (request.forwarded) return { kind: "refuse", error: noPathToRegion() };
  const known = directory.servers(region);
  const tooOld = ({ release }: RegionServer) => whyTooOld(`region "${region}"`, release);
  const servers = known.filter((server) => tooOld(server) === undefined);
  if (servers.some((server) => server.alive)) return { kind: "forward", region, servers };
  // A region that is too old counts as unreachable, so that queued writes wait for its upgrade.
  const why = known.map(tooOld).find((it) => it !== undefined);
  const error =
    why === undefined ? noPathToRegion() : new SteppeError("no-path-to-region", `No path to region: ${why}`);
  return { kind: "refuse", error };
}

export function noPathToRegion(cause?: unknown): SteppeError {
  return new SteppeError("no-path-to-region", "No path to region", cause === undefined ? undefined : { cause });
}
