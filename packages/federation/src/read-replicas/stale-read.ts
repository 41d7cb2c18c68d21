import type { Access } from "@steppe/access";
import { type Clock, MILLISECOND, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import { withRestOfWait } from "@steppe/rpc";
import { isUnreachable, type RemoteCall } from "../remote-call.ts";
import type { ReadReplicas } from "./read-replicas.ts";

export interface StaleReadDeps {
  readonly readReplicas: ReadReplicas;
  /** The caller's permissions under this region's ACLs; undefined if ACLs are off. Rejects for an unknown token. */
  callerAccess(): Promise<Access | undefined>;
}

/**
 * A stale read of another region. The read replica serves it if the region is unreachable. With `MaxStale`, a replica
 * that is recent enough serves it without a call to the region.
 */
export async function readFromRegionOrReplica<Request extends object, Response>(
  deps: StaleReadDeps & { readonly clock: Clock },
  read: RemoteCall<Request, Response>,
  query: QueryOptions,
): Promise<Response> {
  const startedMs = deps.clock.monotonicMs();
  // If access is denied here, forward the read: the token may be local to the target region.
  const recent = query.MaxStale > 0 ? await readFromReplica(deps, read, query).catch(undefinedIfDenied) : undefined;
  try {
    return recent ?? (await read.send(read.request));
  } catch (error) {
    const request = withRestOfWait(read.request, deps.clock.monotonicMs() - startedMs);
    const stale = isUnreachable(error) ? await readFromReplica(deps, { ...read, request }, query) : undefined;
    if (stale === undefined) throw error;
    return stale;
  }
}

/** Undefined if there is no replica, or it is older than `MaxStale`. */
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
