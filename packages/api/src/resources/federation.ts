// The methods that other regions call with their replication token, and the methods for queued writes: writes for an
// unreachable region, which are stored here and delivered when that region returns.

import { isRejection, regionReportOf } from "@steppe/federation";
import { type Call, orderBy, SteppeError, toJson } from "@steppe/model";
import { type OwedWrite, type QueuedWrite, RegionReportRequest, WriteOptions } from "@steppe/proto";
import { HeapRefusal, refuseIfCutOff, settled } from "@steppe/server";
import { anyPermission, management } from "../access/rules.ts";
import { firstOutcome } from "../first-outcome.ts";
import { textReply } from "../http/exchange.ts";
import { noBody, returning, rows } from "../http/replies.ts";
import { type ApiRequest, tokenOf } from "../messages.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { variableReplication } from "./variable-replication.ts";

export const federation: Methods<"federation"> = {
  ...variableReplication,

  snapshot: {
    kind: "stream",
    summary: "Send the initial snapshot for a read replica of this region",
    access: management,
    merged: false,
    http: false,
    handle: (request, call, { feed }) => feed.snapshot(request, call),
  },

  entries: {
    kind: "read",
    summary: "Send new log entries to a read replica of this region",
    access: management,
    merged: false,
    fromReplica: false,
    http: false,
    handle: (request, call, { feed }) => feed.entries(request, call),
  },

  report: {
    kind: "read",
    summary: "Report the regions that are unreachable from this one, and the status of its multiregion jobs",
    access: management,
    merged: false,
    fromReplica: false,
    http: false,
    async handle(request, call, { config, replica, view, clock, nodes, forward, singletons, replayed }) {
      if (request.RelayTo !== "") {
        const relayed = RegionReportRequest.create({ ...request, Query: { AllowStale: true }, RelayTo: "" });
        const { signal, timeoutMs } = call;
        return await forward(request.RelayTo, config.acl.replicationToken).federation.report(relayed, {
          signal,
          timeoutMs,
        });
      }
      refuseIfCutOff(replica.log);
      // While this server is still replaying the log after a start, it could report old counts, or hide that this
      // region has begun its deployment in a multiregion rollout.
      await replayed();
      return regionReportOf(config.region, view, { now: clock.wallNs(), nodes }, request, singletons);
    },
  },

  vote: {
    kind: "write",
    summary: "Vote on the lease of a singleton",
    access: management,
    queueable: false,
    authoritative: false,
    http: false,
    handle(request, call, { replica, singletons }) {
      refuseIfCutOff(replica.log);
      return singletons.voter.cast(request, call);
    },
  },

  queuedWrites: {
    kind: "list",
    summary: "List the caller's queued writes",
    access: anyPermission,
    rows: "Writes",
    paging: { filter: "QueuedWrite", order: orderBy("CreateIndex", "ID") },
    merged: false,
    fromReplica: false,
    http: [
      {
        route: "GET /v1/queued-writes",
        isSteppeOnly: true,
        name: "queuedWrites.list",
        reply: rows("Writes", "QueuedWrite"),
      },
      {
        route: "GET /v1/queued-write/{id}",
        isSteppeOnly: true,
        name: "queuedWrites.get",
        summary: "Read a queued write",
        id: "ID",
        reply: returning("QueuedWrite", ({ Writes: [write] }, { id }) =>
          write && id !== "" ? toJson("QueuedWrite", write) : textReply(404, "queued write not found"),
        ),
      },
    ],
    handle(request, call, region) {
      const isOwn = ownWrites(request, call, region);
      const where = ({ ID }: QueuedWrite) => (request.ID === "" ? ID.startsWith(call.query.Prefix) : ID === request.ID);
      return call.listTable("queued-writes", (view, page) => {
        const all = [...view.queuedWrites.values()].filter(isOwn).flatMap(({ Queued }) => Queued ?? []);
        return page(all, { where });
      });
    },
  },

  removeQueuedWrite: {
    kind: "write",
    summary: "Cancel one of the caller's queued writes that has not been sent yet",
    access: anyPermission,
    queueable: false,
    authoritative: false,
    http: {
      route: "DELETE /v1/queued-write/{id}",
      isSteppeOnly: true,
      name: "queuedWrites.delete",
      id: "ID",
      reply: noBody,
    },
    async handle(request, call, region) {
      const first = firstOutcome(call, region);
      if (first !== undefined) return await first;
      const owed = call.view.queuedWrites.get(request.ID);
      if (!owed || !ownWrites(request, call, region)(owed))
        throw new SteppeError("not-found", "queued write not found");
      return await call.write("MoveQueuedWrite", { Term: 0, ID: request.ID, Status: "", StatusDescription: "" });
    },
  },

  takeQueuedWrite: {
    kind: "write",
    summary: "Run a write that another region has queued for this one",
    access: management,
    queueable: false,
    authoritative: false,
    http: false,
    // The sender may deliver a write more than once. If an earlier delivery was applied, its outcome is returned, even
    // if the write would now be rejected. An earlier delivery may also still be in flight, so a rejection is written to
    // the log too, and the first entry with this request ID decides the outcome.
    async handle({ Write = WriteOptions.create(), Method, Request, CallerToken, HasTimeLeft }, call, region) {
      const { RequestID, Fingerprint, WaitUntil = 0 } = Write;
      const known = region.replica.state.outcomeOf(RequestID);
      if (known !== undefined) return { Index: settled(known, Fingerprint).Index };
      const hasExpired = WaitUntil <= call.clock.wallNs();
      // This region's time may be wrong, so the sender keeps the write until its own time agrees.
      if (hasExpired && HasTimeLeft)
        throw new SteppeError("overloaded", "the region's time is past the queued write's deadline");
      try {
        if (hasExpired) throw new SteppeError("refused", "the queued write expired before it was delivered");
        await region.runQueued(Method, Request, { ...Write, AuthToken: CallerToken }, call);
        return { Index: region.replica.state.outcomeOf(RequestID)?.Index ?? 0 };
      } catch (error) {
        // The sender has acknowledged the write, and must keep it until this region has room.
        if (error instanceof HeapRefusal) throw new SteppeError("overloaded", error.message);
        if (!isRejection(error)) throw error;
        return await call.write("RefuseQueuedWrite", { Refusal: { Code: error.code, Message: error.message } });
      }
    },
  },
};

/** A predicate for the writes that the caller's token has queued. For a management token, it matches them all. */
function ownWrites(request: ApiRequest, { access }: Call, { callers }: Region): (write: OwedWrite) => boolean {
  if (access === undefined || access.isManagement) return () => true;
  const accessor = callers.of(tokenOf(request)).token?.AccessorID ?? "";
  return ({ AccessorID }) => AccessorID === accessor;
}
