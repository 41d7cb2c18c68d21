// Puts a write for an unreachable region into the outbox, a queue in the local region's state, if the caller allows
// queueing. The leader delivers it when that region returns.

import { type Call, type Clock, DAY, type Random, SteppeError } from "@steppe/model";
import { type OwedWrite, QueuedWrite, type WriteOptions } from "@steppe/proto";
import { noPathToRegion } from "@steppe/rpc";
import type { Writer } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { RouteTo } from "../context.ts";
import { isUnreachable, type RemoteCall } from "../remote-call.ts";
import { deliverEarlierJobs, pendingWrites, pendingWritesOn, type WriteTarget } from "./order.ts";

/** The result of a write that was queued for its region, and is not known to have taken effect. */
export class Queued {
  readonly id: string;

  constructor(id: string) {
    this.id = id;
  }
}

export interface QueueDeps {
  readonly view: StateView;
  readonly writer: Writer;
  readonly clock: Clock;
  readonly random: Random;
  readonly regions: { knows(region: string): boolean };
  isReachable(region: string): boolean;
  /** Waits until `view` includes every write that any server of this region has acknowledged. */
  catchUp(timeoutMs: number): Promise<void>;
  /** A best-effort `catchUp`, which times out quickly and never rejects. */
  tryCatchUp(): Promise<void>;
  /** Other regions, called with this server's own token. */
  readonly asServer: RouteTo;
}

export interface QueueableWrite<Request, Response> extends RemoteCall<Request, Response> {
  /** The object that the write changes. Writes to the same object keep their order. */
  readonly subject: string;
  /** Authorizes the caller against this region's ACLs, and resolves with the token's accessor ID. */
  checkCaller(): Promise<string>;
}

interface WriteRequest {
  readonly Write?: WriteOptions | undefined;
}

/** How long a write without `?queue` waits for queued writes to the same object, and how often it polls. */
const TURN_TIMEOUT_MS = 5_000;
const TURN_POLL_MS = 50;

/**
 * Sends a write to its region, after earlier queued writes. If it cannot be sent now, queues it, provided that the
 * caller has allowed that by setting the deadline `WaitUntil`.
 */
export async function sendOrQueue<Request extends WriteRequest, Response>(
  deps: QueueDeps,
  write: QueueableWrite<Request, Response>,
): Promise<Response | Queued> {
  const { region, method, request, call } = write;
  const target = { Region: region, Method: method.name, Subject: write.subject };
  const send = async (sent: Request) => {
    await deliverEarlierJobs(deps.view, target, deps.asServer);
    return await write.send(sent);
  };
  // Catch up to see writes that other servers queued. A write that may not be queued is forwarded even if the local
  // region has no quorum.
  await (request.Write?.WaitUntil === undefined ? deps.tryCatchUp() : deps.catchUp(call.timeoutMs));
  if (request.Write?.WaitUntil === undefined) {
    await awaitTurn(target, deps, call);
    return await send(request);
  }

  const { Namespace, Fingerprint } = request.Write;
  const RequestID = request.Write.RequestID || deps.random.id();
  const Expires = Math.min(request.Write.WaitUntil, deps.clock.wallNs() + DAY);
  const enqueue = async (Status: "waiting" | "sent") => {
    const Owed: OwedWrite = {
      Queued: QueuedWrite.create({ ...target, Namespace, Status, Expires }),
      RequestID,
      Fingerprint,
      AccessorID: await write.checkCaller(),
      Request: method.requestType.encode({ ...request, Write: undefined }).finish(),
    };
    const { QueuedWriteID } = await deps.writer.write(undefined, call, { $case: "QueueWrite", value: { Owed } });
    return new Queued(QueuedWriteID);
  };
  if (pendingWrites(deps.view, region).length > 0 && deps.regions.knows(region)) return await enqueue("waiting");
  try {
    return await send({ ...request, Write: { ...request.Write, RequestID, WaitUntil: Expires } });
  } catch (error) {
    const mayBeDone = error instanceof SteppeError && error.code === "outcome-unknown";
    if (!(mayBeDone || isUnreachable(error)) || !deps.regions.knows(region)) throw error;
    return await (mayBeDone ? enqueue("sent").catch(() => Promise.reject(error)) : enqueue("waiting"));
  }
}

/** Waits until no write to the same object is queued: it would arrive after the caller's write, and undo it. */
async function awaitTurn(target: WriteTarget, { view, clock, isReachable }: QueueDeps, call: Call): Promise<void> {
  const untilMs = clock.monotonicMs() + Math.min(call.timeoutMs, TURN_TIMEOUT_MS);
  while (pendingWritesOn(view, target).length > 0) {
    if (!isReachable(target.Region)) throw noPathToRegion();
    if (clock.monotonicMs() >= untilMs) {
      const problem = `an earlier write on "${target.Subject}" is still queued for region "${target.Region}"`;
      throw new SteppeError("refused", `${problem}; try again, or pass queue=DURATION to queue this write after it`);
    }
    await clock.after(TURN_POLL_MS, call.signal);
  }
}
