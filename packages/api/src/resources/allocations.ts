import type { Service } from "@steppe/model";
import type { AllocationsDefinition } from "@steppe/proto";
import { foundAt, inNamespace, type Reader, type Writer } from "@steppe/server";
import { FoundOnce } from "../lists/found-once.ts";
import { allocationsListing } from "../lists/listings.ts";
import { createPager } from "../lists/paging.ts";
import { AllocationRow, fullAllocation } from "../lists/stubs.ts";

/** Allocations of this region. */
export function createAllocations(reader: Reader, writer: Writer): Service<AllocationsDefinition> {
  const lists = new FoundOnce();
  return {
    async get(request, call) {
      const key = { kind: "allocation", id: request.AllocID } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const allocation = view.allocations.get(request.AllocID);
        return foundAt(view, "allocations", allocation?.ModifyIndex, allocation && fullAllocation(view, allocation));
      });
      return { Allocation: value, Meta: meta };
    },

    async list(request, call) {
      const { Query: query, Resources, OmitTaskStates } = request;
      const wanted = inNamespace(query, call, "read-job");
      const page = createPager(query, allocationsListing(reader.view, query));
      const find = lists.of(request, call, (view) => {
        const index = view.indexes.changedAt("allocations");
        const { items, next } = page(
          view.allocations.byId.values(),
          (it) => wanted(it.Namespace) && it.ID.startsWith(query?.Prefix ?? ""),
        );
        const shown = { resources: Resources, tasks: !OmitTaskStates };
        const rows = items.map((it) => new AllocationRow(view, it, shown));
        return { changedAt: index, index, value: { rows, next } };
      });
      const { value, meta } = await reader.read(query, call, { kind: "table", id: "allocations" }, find);
      return { Allocations: value.rows, Meta: { ...meta, NextToken: value.next } };
    },

    async stop({ Write, AllocID, NoShutdownDelay }, call) {
      const value = { AllocID, NoShutdownDelay };
      const { EvalID, Index } = await writer.write(Write, call, { $case: "StopAllocation", value });
      return { EvalID, Index };
    },
  };
}
