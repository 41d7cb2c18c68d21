import type { Access } from "@steppe/access";
import { pause } from "@steppe/concurrency";
import { type Call, type Clock, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { type ApiRequest, tokenOf } from "../messages.ts";
import type { Callers } from "./callers.ts";
import { type AccessRule, anybody } from "./rules.ts";

/** How often a stream's token is rechecked, so that an idle stream also ends when its token is revoked. */
const RECHECK_MS = 250;

export interface GuardDeps {
  readonly callers: Callers;
  readonly view: StateView;
  readonly clock: Clock;
  /** Resolves once this replica has applied every entry that the log had at the time of the call. */
  catchUp(timeoutMs: number): Promise<void>;
  /** Like `catchUp`, but has a short timeout and never rejects. */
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
  // A `relay` method passes data on to one agent, such as a snapshot to restore. A restore must work without a quorum,
  // so catch up with the log only if possible.
  if (kind === "relay" && rule !== anybody) await deps.tryCatchUp();
  const { revision } = deps.callers;
  const { access, isUnknown } = await (kind === "write" ? admit : checked)(deps, rule, request, call);
  const response = await handle(request, access);
  // Check again: while a read caught up or blocked, its object may have been created, or its token revoked.
  if (kind === "write" || deps.callers.revision === revision) {
    if (isUnknown) rule(access, request, deps.view);
    return response;
  }
  const now = await admit(deps, rule, request);
  if (now.access.isManagement || kind === "relay") return response;
  // Repeat the read: its result was filtered by the earlier rules, and may include objects that are now denied.
  return await handle({ ...request, Query: QueryOptions.create({ ...request.Query, MinQueryIndex: 0 }) }, now.access);
}

/** Runs a stream, and ends it with an error once its token is deleted, expires or loses the permission. */
export async function* whileAuthorized<Request extends ApiRequest, Chunk>(
  deps: GuardDeps,
  rule: AccessRule<Request>,
  request: Request,
  outer: Call,
  handle: (call: Call) => AsyncIterable<Chunk>,
): AsyncGenerator<Chunk, void> {
  const ended = new AbortController();
  // Catch up first, so that the ACL rules are current: merely opening a stream may restart a task or run a command in
  // it.
  await deps.tryCatchUp();
  let admitted = await checked(deps, rule, request, outer);
  const call: Call = {
    timeoutMs: outer.timeoutMs,
    signal: AbortSignal.any([outer.signal, ended.signal]),
    // A getter, so that the handler always filters the stream by the current rules.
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
    for await (const chunk of handle(call)) {
      await recheck();
      yield chunk;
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
  /** The requested object is missing from this replica, so permissions in its namespace could not be checked. */
  readonly isUnknown: boolean;
}

/**
 * Checks the caller's token against `rule`, but catches up with the log before denying: the token, a policy or the
 * object may be newer than this replica.
 */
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
