import type { FilterSubject } from "@steppe/model";
import type { AllocationListResponse } from "@steppe/proto";
import { type Found, foundAt } from "@steppe/server";
import type { AllocationView, StateView } from "@steppe/state";
import { type AccessRule, may, ofAllocation } from "../access/rules.ts";
import { allocationJson } from "../http/job-payload.ts";
import { boolParam, type Params, textParam } from "../http/params.ts";
import { fields, one, rows } from "../http/replies.ts";
import { ALLOCATIONS } from "../lists/orders.ts";
import { chronological, type Page, type Pager } from "../lists/paging.ts";
import { AllocationRow, fullAllocation } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";

/** Fields that the state keeps in another form, or not on the allocation itself. */
const DERIVED = [
  "NodeName",
  "Resources",
  "SharedResources",
  "TaskResources",
  "AllocatedResources",
  "Metrics",
  "DesiredTransition",
  "AllocStates",
  "SigningKeyID",
] as const;

/** A node agent that acts for an allocation may also read the allocation that it replaces, to wait for its end. */
const readAllocation: AccessRule<{ readonly AllocID: string }> = (access, request, view) => {
  const replacesIt = request.AllocID !== "" && request.AllocID === access.workload?.previousAllocId;
  return replacesIt ? undefined : ofAllocation("read-job")(access, request, view);
};

export const ALLOCATION_ROWS = rows<AllocationListResponse>("Allocations", "AllocListStub");

export const allocations: Methods<"allocations"> = {
  get: {
    kind: "read",
    summary: "Read an allocation",
    access: readAllocation,
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/allocation/{id}",
      id: "AllocID",
      reply: one("Allocation", "alloc not found", "Allocation", allocationJson),
    },
    handle: ({ AllocID }, call) =>
      call.read({ kind: "allocation", id: AllocID }, (view) => {
        const stored = view.allocations.get(AllocID);
        return foundAt(view, "allocations", stored?.ModifyIndex, {
          Allocation: stored && fullAllocation(view, stored),
        });
      }),
  },

  list: {
    kind: "list",
    summary: "List allocations",
    access: may("read-job"),
    rows: "Allocations",
    paging: { filter: filterSubject, order: chronological },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/allocations",
      params: {
        OmitTaskStates: ["task_states", isTurnedOff, "Set to `false` to omit task states."],
        Resources: ["resources", boolParam, "Include allocated resources."],
      },
      reply: ALLOCATION_ROWS,
    },
    handle: ({ Resources, OmitTaskStates }, call) =>
      call.listTable("allocations", (view, page) => {
        const shown = { resources: Resources, tasks: !OmitTaskStates };
        const row = (it: AllocationView) => new AllocationRow(view, it, shown);
        return page(ALLOCATIONS.chronological(view, call.query), { where: call.isAsked("read-job"), row });
      }),
  },

  stop: {
    kind: "write",
    summary: "Stop an allocation and schedule a replacement",
    access: ofAllocation("alloc-lifecycle"),
    queueable: { subject: ({ AllocID }) => AllocID },
    authoritative: false,
    http: {
      route: "PUT|POST /v1/allocation/{id}/stop",
      id: "AllocID",
      params: {
        NoShutdownDelay: ["no_shutdown_delay", boolParam, "Do not wait for the shutdown delay."],
        Reschedule: [
          "reschedule",
          boolParam,
          "Replace a batch allocation only if and when its reschedule policy allows.",
        ],
      },
      reply: fields("EvalID", "Index"),
    },
    handle: ({ AllocID, NoShutdownDelay, Reschedule }, call) =>
      call.write("StopAllocation", { AllocID, NoShutdownDelay, Reschedule }),
  },
};

/**
 * Lists the allocations of a node, evaluation or deployment. The result's index is at least `ownerIndex`: that object's
 * create index or, if it does not exist, its table's index.
 */
export function foundAllocations<Row>(
  view: StateView,
  page: Pager,
  owned: readonly AllocationView[],
  ownerIndex: number,
  row: (allocation: AllocationView) => Row,
): Found<Page<Row>> {
  const changedAt = owned.reduce(
    (latest, it) => Math.max(latest, it.ModifyIndex),
    view.indexes.deletedAt("allocations"),
  );
  return { changedAt, index: Math.max(changedAt, ownerIndex), value: page(owned, { row }) };
}

function filterSubject(view: StateView): FilterSubject<AllocationView> {
  const derived = DERIVED.map((name) => [name, (it: AllocationView) => fullAllocation(view, it)[name]] as const);
  const row = { message: "AllocListStub", of: (it: AllocationView) => new AllocationRow(view, it) };
  return { message: "Allocation", fields: Object.fromEntries(derived), row };
}

function isTurnedOff(params: Params, name: string): boolean {
  return textParam(params, name) !== "" && !boolParam(params, name);
}
