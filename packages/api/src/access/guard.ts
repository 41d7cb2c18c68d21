import type { Access } from "@steppe/access";
import { type Call, type Clock, pause, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { type ApiRequest, tokenOf } from "../messages.ts";
import type { Callers } from "./callers.ts";
import { type AccessRule, anybody } from "./rules.ts";

/** How soon a stream that carries nothing notices that its token is gone. */
const RECHECK_MS = 250;

export interface GuardDeps {
  readonly callers: Callers;
  readonly view: StateView;
  readonly clock: Clock;
  /** Resolves when this replica holds what the log held. */
  catchUp(timeoutMs: number): Promise<void>;
  /** The same, but gives up soon, and never rejects. */
  tryCatchUp(): Promise<void>;
}

/** Runs `handle` for a caller whose token passes the method's access rule. */
export async function authorized<Request extends ApiRequest, Response>(
  deps: GuardDeps,
  { kind, access: rule }: { readonly kind: string; readonly access: AccessRule<Request> },
  request: Request,
  call: Call,
  handle: (request: Request, access: Access) => Promise<Response>,
): Promise<Response> {
  // A relay may restore a snapshot, which has to work without a quorum.
  if (kind === "relay" && rule !== anybody) await deps.tryCatchUp();
  const rulesAt = deps.view.indexes.changedAt("acl");
  const { access, isUnknown } = await (kind === "write" ? admit : checked)(deps, rule, request, call);
  const response = await handle(request, access);
  // While a read caught up or blocked, the thing may have come, or the token may have gone.
  if (kind === "write" || deps.view.indexes.changedAt("acl") === rulesAt) {
    if (isUnknown) rule(access, request, deps.view);
    return response;
  }
  const now = await admit(deps, rule, request);
  if (now.access.isManagement || kind === "relay") return response;
  // A list was filtered by the earlier rules, and may show what is denied by now.
  return await handle({ ...request, Query: QueryOptions.create({ ...request.Query, MinQueryIndex: 0 }) }, now.access);
}

/** A stream ends with the refusal once its token is deleted, expires or loses the right; nothing passes after that. */
export async function* whileAuthorized<Request extends ApiRequest, Piece>(
  deps: GuardDeps,
  rule: AccessRule<Request>,
  request: Request,
  outer: Call,
  handle: (call: Call) => AsyncIterable<Piece>,
): AsyncGenerator<Piece, void> {
  const ended = new AbortController();
  // Opening a stream may act at once: it restarts a task, or runs a command in it.
  await deps.tryCatchUp();
  let admitted = await checked(deps, rule, request, outer);
  const call: Call = {
    timeoutMs: outer.timeoutMs,
    signal: AbortSignal.any([outer.signal, ended.signal]),
    // What is left out of a stream goes by the rules of the moment.
    get access() {
      return deps.callers.of(tokenOf(request)).access;
    },
  };
  const recheck = async () => {
    const { access } = await deps.callers.identify(tokenOf(request));
    if (access !== admitted.access || admitted.isUnknown) admitted = await admit(deps, rule, request);
  };
  const keepChecking = async () => {
    while (await pause(deps.clock, RECHECK_MS, call.signal)) await recheck();
  };
  keepChecking().catch((refusal: unknown) => ended.abort(refusal));
  try {
    for await (const piece of handle(call)) {
      await recheck();
      yield piece;
    }
    ended.signal.throwIfAborted();
  } catch (error) {
    throw ended.signal.reason ?? error;
  } finally {
    ended.abort();
  }
}

interface Admission {
  readonly access: Access;
  /** The thing whose namespace decides is not there. */
  readonly isUnknown: boolean;
}

/** A token, a policy or the thing asked for may be newer than this replica: it catches up before it says no. */
async function checked<Q extends ApiRequest>(
  deps: GuardDeps,
  rule: AccessRule<Q>,
  request: Q,
  call: Call,
): Promise<Admission> {
  try {
    const admission = await admit(deps, rule, request);
    if (!admission.isUnknown) return admission;
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
  }
  await deps.catchUp(call.timeoutMs).catch((error: unknown) => {
    if (request.Query?.AllowStale !== true) throw error;
  });
  return await admit(deps, rule, request);
}

async function admit<Q extends ApiRequest>(
  { callers, view }: GuardDeps,
  rule: AccessRule<Q>,
  request: Q,
): Promise<Admission> {
  const { access } = await callers.identify(tokenOf(request));
  return { access, isUnknown: rule(access, request, view) === "unknown" };
}
