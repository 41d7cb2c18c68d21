import { own, setOwn } from "@steppe/model";
import type { StatusSummaryResponse } from "@steppe/proto";
import { currentLease } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { anybody, anyPermission } from "../access/rules.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { returning } from "../http/replies.ts";
import { type Described, type ObjectShape, STRINGS } from "../http/shape.ts";
import { authToken } from "../http/target.ts";
import { perView } from "../lists/per-view.ts";
import type { Methods } from "../method.ts";

/** How long the counts are cached. The web UI polls constantly, and counting visits every job. */
const SUMMARY_KEPT_MS = 1000;
const lastCount = perView<{ counts?: ReturnType<typeof countsOf>; atMs: number }>(() => ({ atMs: 0 }));

const COUNTS: Described = [{ map: "int64" }];
const SUMMARY: ObjectShape = {
  name: "StatusSummaryResponse",
  of: "StatusSummaryResponse",
  fields: { Jobs: COUNTS, Nodes: COUNTS, Allocations: COUNTS, Regions: [STRINGS] },
};

const withToken = ({ headers }: HttpRequest) => ({ AuthToken: authToken(headers) });

export const status: Methods<"status"> = {
  leader: {
    kind: "read",
    summary: "Read the gRPC address of the leader",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/status/leader", reply: returning("string", ({ Address }) => JSON.stringify(Address)) },
    handle: async (_, call) => ({ Address: currentLease(call.view, call.clock)?.Address ?? "" }),
  },

  peers: {
    kind: "read",
    summary: "List the gRPC addresses of the region's servers",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/status/peers", reply: returning(STRINGS, ({ Addresses }) => JSON.stringify(Addresses)) },
    handle: async (_request, _call, { peers }) => ({ Addresses: peers().sort() }),
  },

  summary: {
    kind: "read",
    summary: "Count a region's jobs, nodes and allocations by status",
    access: anyPermission,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/status/summary",
      isSteppeOnly: true,
      request: withToken,
      reply: returning(SUMMARY, (it) => JSON.stringify(it)),
    },
    async handle(_, call, { view, clock, regions }) {
      const [last, nowMs] = [lastCount(view), clock.monotonicMs()];
      if (!last.counts || nowMs - last.atMs >= SUMMARY_KEPT_MS) [last.counts, last.atMs] = [countsOf(view), nowMs];
      const Leader = currentLease(call.view, call.clock)?.Holder ?? "";
      return { Index: view.index, Leader, Regions: regions.reachable().toSorted(), ...last.counts };
    },
  },

  scheduling: {
    kind: "read",
    summary: "Read why a region cannot schedule",
    access: anyPermission,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/status/scheduling",
      isSteppeOnly: true,
      request: withToken,
      reply: returning("StatusSchedulingResponse", (it) =>
        JSON.stringify({ ...it, WorkerSilence: it.WorkerSilence ?? null }),
      ),
    },
    handle: (_request, _call, { inspector }) => inspector.scheduling(),
  },
};

const ALLOCATION_STATUSES = ["Running", "Starting", "Queued", "Failed", "Lost", "Unknown", "Complete"] as const;

function countsOf({ jobs, nodes }: StateView): Pick<StatusSummaryResponse, "Jobs" | "Nodes" | "Allocations"> {
  const counts = { Jobs: {}, Nodes: {}, Allocations: {} };
  for (const { job, summary } of jobs.byKey.values()) {
    add(counts.Jobs, job.Status, 1);
    for (const group of Object.values(summary.Summary)) {
      for (const status of ALLOCATION_STATUSES) add(counts.Allocations, status.toLowerCase(), group[status]);
    }
  }
  for (const node of nodes.nodes) if (node !== undefined) add(counts.Nodes, node.Status, 1);
  return counts;
}

function add(counts: Record<string, number>, status: string, more: number): void {
  if (more > 0) setOwn(counts, status, (own(counts, status) ?? 0) + more);
}
