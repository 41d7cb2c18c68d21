// Writes for a region that cannot be reached, where the caller lets them wait: taken in here, handed over by the leader.
import { type Call, type Clock, DAY, type ErrorCode, type Random, SteppeError } from "@steppe/model";
import { type OwedWrite, QueuedWrite, WriteOptions } from "@steppe/proto";
import { type AnyMethod, type AnyStream, mapRegionServices, type RegionServices, type Router } from "@steppe/regions";
import type { StateView } from "@steppe/state";
import type { Caller } from "../access/callers.ts";
import { methodOf } from "../access/guard.ts";
import { NEEDS, type Need } from "../access/needs.ts";
import { KEPT_WRITES } from "../services/queued-writes.ts";
import type { Writer } from "../services/write.ts";

export interface QueueParts {
  /** Own region. */
  readonly region: string;
  readonly view: StateView;
  readonly writer: Writer;
  readonly clock: Clock;
  readonly random: Random;
  /** Whether there is such a region, and all servers of this one know writes that are kept. */
  keepsFor(region: string): boolean;
  /** By this region's own rules; undefined where access control is off. Rejects for a token that is unknown here. */
  callerOf(token: string): Promise<Caller | undefined>;
}

/** What says that nobody of a region answered. */
const UNREACHED: ReadonlySet<ErrorCode> = new Set(["no-path-to-region", "no-leader", "timeout", "outcome-unknown"]);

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
      const isKept = Write?.WaitUntil !== undefined && KEPT_WRITES.has(`${service}.${method}`);
      if (!isKept) return await own<AnyMethod>(service, method)(request, call);
      const RequestID = Write.RequestID || parts.random.id();
      const WaitUntil = Math.min(Write.WaitUntil ?? 0, parts.clock.wallNs() + DAY);
      const named = { ...request, Write: { ...Write, RequestID, WaitUntil } };
      try {
        return await own<AnyMethod>(service, method)(named, call);
      } catch (error) {
        if (!(error instanceof SteppeError) || !UNREACHED.has(error.code) || !parts.keepsFor(region)) throw error;
        const mayBeDone = error.code === "outcome-unknown";
        const Status = mayBeDone ? "sent" : "waiting";
        const id = await keep({ region, service, method, request: named, Status }, parts, call).catch((cause) => {
          throw mayBeDone ? error : cause;
        });
        throw new SteppeError("queued", id);
      }
    },
    (service, method) => (request, call) => own<AnyStream>(service, method)(request, call),
  );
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

/** Has the other region do what was kept for it. See `WriteSender.send`. */
export async function sendWrite(
  { Queued, RequestID, Fingerprint, AccessorID, Request }: OwedWrite,
  route: (region: string) => Pick<RegionServices, "federation">,
  view: StateView,
  call: Call,
): Promise<void> {
  const { Region, Namespace, Method, Expires: WaitUntil } = Queued ?? QueuedWrite.create();
  const Write = { ...WriteOptions.create(), Region, Namespace, RequestID, Fingerprint, WaitUntil };
  // Of a token that is gone, the accessor ID: it is no secret, so the write is refused, and not done as anybody's.
  const CallerToken = view.acl.tokens.get(AccessorID)?.SecretID ?? AccessorID;
  await route(Region).federation.takeQueuedWrite({ Write, Method, Request, CallerToken }, call);
}
