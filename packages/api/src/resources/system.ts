import { collectEverything, tokenGcOf } from "@steppe/leader";
import { SteppeError } from "@steppe/model";
import { proposeTo } from "@steppe/server";
import { management } from "../access/rules.ts";
import { noBody } from "../http/replies.ts";
import type { Methods } from "../method.ts";

/** How long a user's garbage collection may take. */
const COLLECT_TIMEOUT_MS = 60_000;

export const system: Methods<"system"> = {
  garbageCollect: {
    kind: "write",
    summary: "Run garbage collection",
    access: management,
    queueable: false,
    authoritative: false,
    http: { route: "PUT /v1/system/gc", reply: noBody },
    async handle(_request, _call, { config, replica, view, clock, logger }) {
      // Not the call's signal: the collection continues if the client disconnects.
      const signal = AbortSignal.timeout(COLLECT_TIMEOUT_MS);
      try {
        const deps = { clock, logger, view, propose: proposeTo(replica) };
        const index = await collectEverything(deps, signal, tokenGcOf(config));
        return { Index: index || view.index };
      } catch (cause) {
        if (!signal.aborted) throw cause;
        throw new SteppeError("timeout", "garbage collection timed out; run it again to continue", { cause });
      }
    },
  },

  reconcileSummaries: {
    kind: "write",
    summary: "Recount the allocations of all job summaries",
    access: management,
    queueable: false,
    authoritative: false,
    http: { route: "PUT /v1/system/reconcile/summaries", reply: noBody },
    handle: (_, call) => call.write("ReconcileSummaries", {}),
  },
};
