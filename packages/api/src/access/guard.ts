import type { Access } from "@steppe/access";
import { type Call, type Clock, own, pause, type RegionServices, SteppeError } from "@steppe/model";
import { QueryOptions, type WriteOptions } from "@steppe/proto";
import { type AnyMethod, type AnyStream, mapRegionServices } from "@steppe/regions";
import type { StateView } from "@steppe/state";
import type { Callers } from "./callers.ts";
import { NEEDS, type Need } from "./needs.ts";

/** How soon a stream that carries nothing notices that its token is gone. */
const RECHECK_MS = 250;
/** Their requests have query options, but are no reads that could be repeated. */
const RELAYS: readonly (keyof RegionServices)[] = ["clientCalls", "serverCalls"];

export interface GuardParts {
  readonly callers: Callers;
  readonly view: StateView;
  readonly clock: Clock;
  /** Resolves when this replica holds what the log held. */
  catchUp(timeoutMs: number): Promise<void>;
}

/**
 * The services of this region for those who show what they may do. All requests come through here, from HTTP, gRPC and
 * other regions: the token that goes with them is looked up, and what the method needs is checked.
 */
export function guarded(services: RegionServices, parts: GuardParts): RegionServices {
  const of = <Method>(service: keyof RegionServices, method: string) => methodOf<Method>(services, service, method);
  return mapRegionServices(
    (service, name) => {
      const [method, need] = [of<AnyMethod>(service, name), methodOf<Need<object>>(NEEDS, service, name)];
      return async (request, call) => {
        const rulesAt = parts.view.indexes.changedAt("acl");
        const { access, isUnknown } = await checked(parts, need, request, call);
        const answer = await method(request, new CheckedCall(call, access));
        // While a read caught up or blocked, the thing may have come, or the token may have gone.
        if (!("Query" in request) || parts.view.indexes.changedAt("acl") === rulesAt) {
          if (isUnknown) need(access, request, parts.view);
          return answer;
        }
        const now = await admit(parts, need, request);
        if (now.access.isManagement || RELAYS.includes(service)) return answer;
        // A list was filtered by the earlier rules, and may show what is denied by now.
        const Query = { ...((request.Query as QueryOptions | undefined) ?? QueryOptions.create()), MinQueryIndex: 0 };
        return await method({ ...request, Query }, new CheckedCall(call, now.access));
      };
    },
    (service, name) => {
      const [method, need] = [of<AnyStream>(service, name), methodOf<Need<object>>(NEEDS, service, name)];
      return whileAllowed(method, need, parts);
    },
  );
}

/** What a table of all services has for a method; they all know the same ones. */
export function methodOf<Method>(table: object, service: keyof RegionServices, name: string): Method {
  return own(own(table as Record<string, Record<string, Method>>, service) ?? {}, name) as Method;
}

interface Admission {
  readonly access: Access;
  /** The thing whose namespace decides is not there. */
  readonly isUnknown: boolean;
}

/** A token, a policy or the thing asked for may be newer than this replica: it catches up before it says no. */
async function checked(parts: GuardParts, need: Need<object>, request: object, call: Call): Promise<Admission> {
  try {
    const admission = await admit(parts, need, request);
    if (!admission.isUnknown) return admission;
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
  }
  await parts.catchUp(call.timeoutMs).catch((error: unknown) => {
    if ((request as { readonly Query?: QueryOptions }).Query?.AllowStale !== true) throw error;
  });
  return await admit(parts, need, request);
}

async function admit({ callers, view }: GuardParts, need: Need<object>, request: object): Promise<Admission> {
  const { access } = await callers.identify(tokenOf(request));
  return { access, isUnknown: need(access, request, view) === "unknown" };
}

/** A stream ends with the refusal once its token is deleted, expires or loses the right; nothing passes after that. */
function whileAllowed(method: AnyStream, need: Need<object>, parts: GuardParts): AnyStream {
  return async function* (request, outer) {
    const ended = new AbortController();
    let admitted = await checked(parts, need, request, outer);
    const call: Call = {
      timeoutMs: outer.timeoutMs,
      signal: AbortSignal.any([outer.signal, ended.signal]),
      // What is left out of a stream goes by the rules of the moment.
      get access() {
        return parts.callers.of(tokenOf(request)).access;
      },
    };
    const recheck = async () => {
      const { access } = await parts.callers.identify(tokenOf(request));
      if (access !== admitted.access || admitted.isUnknown) admitted = await admit(parts, need, request);
    };
    const keepChecking = async () => {
      while (await pause(parts.clock, RECHECK_MS, call.signal)) await recheck();
    };
    keepChecking().catch((refusal: unknown) => ended.abort(refusal));
    try {
      for await (const piece of method(request, call)) {
        await recheck();
        yield piece;
      }
      ended.signal.throwIfAborted();
    } catch (error) {
      throw ended.signal.reason ?? error;
    } finally {
      ended.abort();
    }
  };
}

function tokenOf(request: object): string {
  const { Query, Write } = request as { readonly Query?: QueryOptions; readonly Write?: WriteOptions };
  return (Query ?? Write)?.AuthToken ?? "";
}

/** The call, and what its caller may do. */
class CheckedCall implements Call {
  readonly access: Access;
  readonly #call: Call;

  constructor(call: Call, access: Access) {
    this.#call = call;
    this.access = access;
  }

  /** Some make it only when somebody looks at it. */
  get signal(): AbortSignal {
    return this.#call.signal;
  }

  get timeoutMs(): number {
    return this.#call.timeoutMs;
  }
}
