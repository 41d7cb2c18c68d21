// Calls to other regions with a short deadline, so that a slow region cannot hold up the request.

import { within } from "@steppe/concurrency";
import { type Inspected, isUnreachable } from "@steppe/federation";
import { type Call, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { Region } from "../region.ts";

/** Short enough that a forwarded request can make two such calls in a row before it times out. */
const WAIT_MS = 1_000;

/**
 * Gives `work` at most `WAIT_MS` and two round trips to the region, which allows for one lost packet. Unlike a call's
 * timeout, that limit is not extended while a slow link carries other data.
 */
export function briefly<T>(here: Region, region: string, work: (call: Call) => Promise<T>): Promise<T> {
  const limitMs = WAIT_MS + 2 * Math.round(here.roundTrip?.(region)?.shortestMs ?? 0);
  const late = () => new SteppeError("timeout", `it did not respond within ${limitMs} ms`);
  return within(here.clock, limitMs, late, (signal) => work({ signal, timeoutMs: limitMs }));
}

export interface Inspection {
  readonly Namespace: string;
  readonly Path: string;
  /** The caller's token. */
  readonly AuthToken: string;
  readonly Capability: string;
}

export type InspectedOrError = Inspected & { readonly error?: SteppeError };

/** Fetches a region's version of a variable. Returns failures as `problem`, with `error` if the region sent one. */
export async function inspect(region: string, inspection: Inspection, here: Region): Promise<InspectedOrError> {
  const { Namespace, Path, AuthToken, Capability } = inspection;
  if (region !== here.config.region && !here.regions.knows(region))
    return { region, problem: "it is not a known region" };
  if (here.isUnreachable(region)) return { region, problem: "it is unreachable" };
  const request = { Query: QueryOptions.create({ Region: region, Namespace, AuthToken }), Path, Capability };
  try {
    const { federation } = here.allRegions.services;
    return { region, found: await briefly(here, region, (call) => federation.inspectVariable(request, call)) };
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    if (isUnreachable(error) || error.code === "no-quorum") return { region, problem: "it did not respond" };
    return { region, error, problem: error.message };
  }
}
