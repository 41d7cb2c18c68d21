import type { Access } from "@steppe/access";
import { MILLISECOND, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import { isUnreachable, type RemoteCall } from "../remote-call.ts";
import type { ReadReplicas } from "./read-replicas.ts";
export interface StaleReadDeps {
  readonly readReplicas: ReadReplicas;
  /** By this region's own rules; undefined where access control is off. Rejects for a token that is unknown here. */
  callerAccess(): Promise<Access | undefined>;
}

/**
 * A stale read of another region. The copy kept here answers if the region is unreachable, and without asking the
 * region if it is as young as the read's `MaxStale` demands.
 */
export async function readFromRegionOrReplica<Request extends object, Response>(
  parts: StaleReadDeps,
  read: RemoteCall<Request, Response>,
  query: QueryOptions,
): Promise<Response> {
  // A token that is unknown here may be one of that region's own.
  const young = query.MaxStale > 0 ? await readFromReplica(parts, read, query).catch(undefinedIfDenied) : undefined;
  try {
    return young ?? (await read.send(read.request));
  } catch (error) {
    const copied = isUnreachable(error) ? await readFromReplica(parts, read, query) : undefined;
    if (copied === undefined) throw error;
    return copied;
  }
}

/** Undefined without a copy that is as young as `MaxStale` demands. */
export async function readFromReplica<Request extends object, Response>(
  { readReplicas, callerAccess }: StaleReadDeps,
  { region, method, request, call }: Omit<RemoteCall<Request, Response>, "send">,
  { MaxStale }: QueryOptions,
): Promise<Response | undefined> {
  const access = await callerAccess();
  access?.requireGlobal();
  const rights = access && { isManagement: access.isManagement, rules: access.rules };
  const ageMaxMs = MaxStale > 0 ? MaxStale / MILLISECOND : Number.POSITIVE_INFINITY;
  const bytes = await readReplicas.read({ region, method: method.name, request, rights, ageMaxMs }, call);
  return bytes && method.responseType.decode(bytes);
}

export function undefinedIfDenied(error: unknown): undefined {
  if (!(error instanceof SteppeError && error.code === "permission-denied")) throw error;
}
