// Writes for a region that cannot be reached, where the caller lets them wait: taken in here, handed over by the leader.
import { deliverEarlierCopies, pendingWrites, pendingWritesOn, type RouteTo, type WriteTarget } from "@steppe/control";
import { type Call, type Clock, DAY, type ErrorCode, type Random, SteppeError } from "@steppe/model";
import { type OwedWrite, QueuedWrite, type WriteOptions } from "@steppe/proto";
import { type AnyMethod, type AnyStream, mapRegionServices, type RegionServices, type Router } from "@steppe/regions";
import type { Writer } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Caller } from "../access/callers.ts";
import { methodOf } from "../access/guard.ts";
import { NEEDS, type Need } from "../access/needs.ts";
import { KEPT_WRITES } from "../resources/queued-writes.ts";

export interface QueueParts {
  /** Own region. */
  readonly region: string;
  readonly view: StateView;
  readonly writer: Writer;
  readonly clock: Clock;
  readonly random: Random;
  /** Whether there is such a region, and all servers of this one know writes that are kept. */
  keepsFor(region: string): boolean;
  isReachable(region: string): boolean;
  /** Brings `view` up to what any server of this region has acknowledged. */
  catchUp(timeoutMs: number): Promise<void>;
  /** Other regions, called with this server's own token. */
  readonly asServer: RouteTo;
  /** By this region's own rules; undefined where access control is off. Rejects for a token that is unknown here. */
  callerOf(token: string): Promise<Caller | undefined>;
}

/** What says that nobody of a region answered. */
const UNREACHED: ReadonlySet<ErrorCode> = new Set(["no-path-to-region", "no-leader", "timeout", "outcome-unknown"]);

/** How long a write without `queue` waits for queued ones on the same object, and how often it looks. */
const TURN_TIMEOUT_MS = 5_000;
const TURN_POLL_MS = 50;

/** A write that waits is answered by the error `queued`: whoever asked for it must not take it for done. */
export function withQueue(router: Router, parts: QueueParts): Router {
  const known = new Map<string, RegionServices>();
  return {
    route(region, forwarded = false) {
      if (forwarded || region === "" || region === parts.region) return router.route(region, forwarded);
      let made = known.get(region);
      if (made === undefined) {
        // Users may name any region.
        if (!parts.keepsFor(region)) return router.route(region);
        made = queueing(router, region, parts);
        known.set(region, made);
      }
      return made;
    },
  };
}

function queueing(router: Router, region: string, parts: QueueParts): RegionServices {
  const own = <Method>(service: keyof RegionServices, method: string) =>
    methodOf<Method>(router.route(region), service, method);
  return mapRegionServices(
    (service, method) => async (request, call) => {
      const { Write } = request as { readonly Write?: WriteOptions };
      const Method = `${service}.${method}`;
      if (!KEPT_WRITES.has(Method)) return await own<AnyMethod>(service, method)(request, call);
      const target = { Region: region, Method, Subject: describeTarget(request) };
      const send = async (sent: object) => {
        await deliverEarlierCopies(parts.view, target, parts.asServer);
        return await own<AnyMethod>(service, method)(sent, call);
      };
      if (Write?.WaitUntil === undefined) {
        await awaitTurn(target, parts, call);
        return await send(request);
      }
      const RequestID = Write.RequestID || parts.random.id();
      const WaitUntil = Math.min(Write.WaitUntil, parts.clock.wallNs() + DAY);
      const named = { ...request, Write: { ...Write, RequestID, WaitUntil } };
      const enqueue = (Status: string) => keep({ region, service, method, request: named, Status }, parts, call);
      // Another server may have queued the write before this one.
      await parts.catchUp(call.timeoutMs);
      if (pendingWrites(parts.view, region).length > 0 && parts.keepsFor(region)) {
        throw new SteppeError("queued", await enqueue("waiting"));
      }
      try {
        return await send(named);
      } catch (error) {
        if (!(error instanceof SteppeError) || !UNREACHED.has(error.code) || !parts.keepsFor(region)) throw error;
        const mayBeDone = error.code === "outcome-unknown";
        const id = await enqueue(mayBeDone ? "sent" : "waiting").catch((cause) => {
          throw mayBeDone ? error : cause;
        });
        throw new SteppeError("queued", id);
      }
    },
    (service, method) => (request, call) => own<AnyStream>(service, method)(request, call),
  );
}

/** Waits until no queued write can arrive after this one and undo it. */
async function awaitTurn(target: WriteTarget, { view, clock, isReachable }: QueueParts, call: Call): Promise<void> {
  const untilMs = clock.monotonicMs() + Math.min(call.timeoutMs, TURN_TIMEOUT_MS);
  while (pendingWritesOn(view, target).length > 0) {
    if (!isReachable(target.Region)) throw new SteppeError("no-path-to-region", "No path to region");
    if (clock.monotonicMs() >= untilMs) {
      const problem = `an earlier write on "${target.Subject}" is still queued for region "${target.Region}"`;
      throw new SteppeError("refused", `${problem}; try again, or pass queue=DURATION to go behind it`);
    }
    await clock.after(TURN_POLL_MS, call.signal);
  }
}

interface Kept {
  readonly region: string;
  readonly service: keyof RegionServices;
  readonly method: string;
  readonly request: { readonly Write: WriteOptions };
  readonly Status: string;
}

/** Resolves with its ID. */
async function keep(
  { region, service, method, request, Status }: Kept,
  parts: QueueParts,
  call: Call,
): Promise<string> {
  const { AuthToken, RequestID, Fingerprint, Namespace, WaitUntil: Expires = 0 } = request.Write;
  const caller = await parts.callerOf(AuthToken);
  if (caller !== undefined) {
    methodOf<Need<object>>(NEEDS, service, method)(caller.access, request, parts.view);
    caller.access.requireGlobal();
  }
  const Method = `${service}.${method}`;
  const Queued = {
    ...QueuedWrite.create(),
    Region: region,
    Method,
    Namespace,
    Subject: describeTarget(request),
    Status,
    Expires,
  };
  const Owed: OwedWrite = {
    Queued,
    RequestID,
    Fingerprint,
    AccessorID: caller?.token?.AccessorID ?? "",
    Request:
      KEPT_WRITES.get(Method)
        ?.encode({ ...request, Write: undefined })
        .finish() ?? new Uint8Array(0),
  };
  return (await parts.writer.write(undefined, call, { $case: "QueueWrite", value: { Owed } })).QueuedWriteID;
}

/** What a write is about, for those who look at the list. */
function describeTarget(request: object): string {
  const {
    Job,
    Namespaces = [],
    NodePools = [],
    Names = [],
    ...ids
  } = request as {
    readonly Job?: { readonly ID: string };
    readonly Namespaces?: readonly { readonly Name: string }[];
    readonly NodePools?: readonly { readonly Name: string }[];
    readonly Names?: readonly string[];
    readonly [id: string]: unknown;
  };
  const id = Job?.ID ?? ids.JobID ?? ids.DeploymentID ?? ids.AllocID ?? ids.NodeID;
  return id === undefined
    ? [...[...Namespaces, ...NodePools].map(({ Name }) => Name), ...Names].join(", ")
    : String(id);
}
