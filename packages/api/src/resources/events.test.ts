// Events of a real replica, both live and replayed from the log.

import { openLocalRegion } from "@steppe/agent/internal";
import { type Call, silentLogger } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import {
  AllocationUpdate,
  type EventBatch,
  EventStreamRequest,
  type Job,
  NodePool,
  RegisterNode,
  ServiceRegistration,
  UpdateNodeStatus,
} from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { HeapGuard, takeSnapshot } from "@steppe/server";
import { Changes, State } from "@steppe/state";
import { planFor } from "@steppe/state/internal";
import { expect, onTestFinished, test } from "vitest";
import { deriveEvents } from "../events/derive-events.ts";
import { createEvents, LARGE_MIN } from "../events/event-source.ts";

async function world() {
  const region = await openLocalRegion(silentLogger);
  onTestFinished(() => region.close());
  const call: Call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  const write = (kind: Parameters<typeof region.writer.write>[2]) => region.writer.write(undefined, call, kind);
  const register = (job: Job) =>
    write({
      $case: "RegisterJob",
      value: {
        Job: job,
        EnforceIndex: false,
        JobModifyIndex: 0,
        EvalPriority: 0,
        PreserveCounts: false,
        PreserveResources: false,
        Submission: undefined,
        CheckPlace: false,
      },
    });
  /** Writes a varied history: nodes, jobs and their evaluations, a stop and a purge. */
  const history = async () => {
    await write({ $case: "RegisterNode", value: { Node: mockNode() } });
    await register(mockJob({ ID: "web" }));
    await register(mockJob({ ID: "web", Priority: 70 }));
    await register(mockJob({ ID: "other" }));
    const parts = { Namespace: "default", EvalPriority: 0, NoShutdownDelay: false };
    await write({ $case: "DeregisterJob", value: { ...parts, JobID: "web", Purge: false } });
    await write({ $case: "DeregisterJob", value: { ...parts, JobID: "other", Purge: true } });
    await write({ $case: "DeregisterNodes", value: { NodeIDs: [mockNode().ID] } });
  };
  return { region, write, register, history };
}

/** Reads the batches from index `from` to index `to`, inclusive. */
async function read(events: ReturnType<typeof createEvents>, from: number, to: number): Promise<EventBatch[]> {
  const reader = new AbortController();
  const request = { ...EventStreamRequest.create(), Index: from };
  const batches: EventBatch[] = [];
  for await (const batch of events.stream(request, { signal: reader.signal, timeoutMs: 0 })) {
    if (batch.Index > 0) batches.push(batch);
    if (batch.Index >= to) break;
  }
  return batches;
}

const namesOf = (batches: readonly EventBatch[]) =>
  batches.map(({ Events }) =>
    Events.map(({ Topic, Type, Key }) => `${Topic} ${Type} ${Topic === "Evaluation" ? "" : Key}`),
  );

test("each job or node write produces one batch, with its command's event type", async () => {
  const { region, history } = await world();
  await history();
  const node = mockNode().ID;
  expect(namesOf(await read(region.services.events, 1, region.replica.view.index))).toEqual([
    [`Node NodeRegistration ${node}`],
    ["Job JobRegistered web", "Evaluation JobRegistered "],
    ["Job JobRegistered web", "Evaluation JobRegistered "],
    ["Job JobRegistered other", "Evaluation JobRegistered "],
    ["Job JobDeregistered web", "Evaluation JobDeregistered "],
    ["Job JobDeregistered other", "Evaluation JobDeregistered ", "Evaluation JobDeregistered "],
    [`Node NodeDeregistration ${node}`],
  ]);
});

test("a change of a node's status has Nomad's event type", async () => {
  const { region, write } = await world();
  const node = mockNode();
  await write({ $case: "RegisterNode", value: RegisterNode.create({ Node: node }) });
  await write({ $case: "UpdateNodeStatus", value: UpdateNodeStatus.create({ NodeIDs: [node.ID], Status: "down" }) });
  const batches = await read(region.services.events, 2, region.replica.view.index);
  expect(namesOf(batches)).toEqual([[`Node NodeStreamEvent ${node.ID}`]]);
});

test("the events for creating and deleting a node pool both include the pool", async () => {
  const { region, write } = await world();
  const pool = NodePool.create({ Name: "gpu", Description: "for models" });
  await write({ $case: "UpsertNodePools", value: { NodePools: [pool], OnlyNew: false } });
  await write({ $case: "DeleteNodePools", value: { Names: ["gpu"], Region: "us" } });
  const batches = await read(region.services.events, 1, region.replica.view.index);
  expect(namesOf(batches)).toEqual([["NodePool NodePoolUpserted gpu"], ["NodePool NodePoolDeleted gpu"]]);
  const shown = batches.flatMap(({ Events }) => Events.map(({ Payload }) => JSON.parse(Payload).NodePool.Description));
  expect(shown).toEqual(["for models", "for models"]);
});

test("a service event includes the registration, with its job and service name as filter keys", () => {
  const registration = ServiceRegistration.create({
    ID: "s1",
    ServiceName: "web",
    JobID: "shop",
    Namespace: "default",
  });
  const gone = { ...registration, ID: "s2" };
  const changes = new Changes(7);
  changes.registrations.set("s1", registration);
  changes.removedRegistrations.set("s2", gone);
  const made = deriveEvents(changes, new State())?.events() ?? [];
  expect(made).toMatchObject([
    { Topic: "Service", Type: "ServiceRegistration", Key: "s1", FilterKeys: ["shop", "web"], Namespace: "default" },
    { Topic: "Service", Type: "ServiceDeregistration", Key: "s2" },
  ]);
  expect(JSON.parse(made[0]?.Payload ?? "")).toMatchObject({ Service: { ID: "s1", ServiceName: "web" } });
});

test("a purge event includes the job, and no event includes a token or secret", async () => {
  const { region, register, history } = await world();
  await register(mockJob({ ID: "secret", VaultToken: "v-token", ConsulToken: "c-token" }));
  await history();
  const batches = await read(region.services.events, 1, region.replica.view.index);
  const purged = batches.at(-2)?.Events[0];
  expect(JSON.parse(purged?.Payload ?? "").Job).toMatchObject({ ID: "other", TaskGroups: [{ Name: "web" }] });
  const text = JSON.stringify(batches);
  for (const secret of ["v-token", "c-token", mockNode().SecretID]) expect(text).not.toContain(secret);
});

test("events replayed from the log equal the live events", async () => {
  const { region, history, register } = await world();
  await history();
  const received = await read(region.services.events, 1, region.replica.view.index);
  // An event source that starts later has an empty buffer.
  const later = createEvents(region.replica, {
    monotonicMs: () => 0,
    wallNs: () => 0,
    after: () => new Promise(() => {}),
  });
  expect(await read(later, 1, region.replica.view.index)).toEqual(received);
  expect(await read(later, 4, region.replica.view.index)).toEqual(received.filter(({ Index }) => Index >= 4));
  const fresh = read(later, region.replica.view.index, region.replica.view.index + 1);
  await register(mockJob({ ID: "new" }));
  expect((await fresh).map(({ Index }) => Index)).toEqual([7, 8]);
});

test("a request for events before the newest snapshot fails, and names the oldest available index", async () => {
  const { region, history, register } = await world();
  await history();
  await takeSnapshot(region.replica);
  await register(mockJob({ ID: "new" }));
  const later = createEvents(region.replica, {
    monotonicMs: () => 0,
    wallNs: () => 0,
    after: () => new Promise(() => {}),
  });
  await expect(read(later, 7, 8)).rejects.toMatchObject({
    code: "invalid",
    message: "events at index 7 are no longer in the log: the oldest available index is 8",
  });
  expect(namesOf(await read(later, 8, 8))).toEqual([["Job JobRegistered new", "Evaluation JobRegistered "]]);
});

test("an allocation event shows the allocation as of its entry, despite later changes", async () => {
  const { region, write, register } = await world();
  const [node, job] = [mockNode(), mockJob({ ID: "web" })];
  await write({ $case: "RegisterNode", value: { Node: node } });
  const { EvalID } = await register(job);
  const { state } = region.replica;
  const group = job.TaskGroups[0]?.Name ?? "";
  const minted = { state, id: () => "00000000-0000-4000-8000-000000000001" };
  await write({ $case: "ApplyPlan", value: planFor(minted, EvalID, "web", group, [[0, node.ID]]) });
  const placed = region.replica.view.index;
  const [ID = ""] = state.allocations.byId.keys();
  const update = { ...AllocationUpdate.create(), ID, ClientStatus: "running" };
  await write({ $case: "UpdateAllocations", value: { Updates: [update] } });
  const batches = await read(region.services.events, placed, placed + 1);
  const received = batches.flatMap(({ Events }) => Events.filter(({ Topic }) => Topic === "Allocation"));
  expect(received.map(({ Payload }) => JSON.parse(Payload).Allocation)).toMatchObject([
    { ID, ClientStatus: "pending", EvalID, TaskGroup: group, NodeID: node.ID, ModifyIndex: placed },
    { ID, ClientStatus: "running", EvalID, TaskGroup: group, NodeID: node.ID, ModifyIndex: placed + 1 },
  ]);
});

/** Places enough allocations to make a large entry, and returns the entry's index. */
async function placeMany({ region, write, register }: Awaited<ReturnType<typeof world>>): Promise<number> {
  const [node, job] = [mockNode(), mockJob({ ID: "web" })];
  for (const { Tasks } of job.TaskGroups) for (const { Resources } of Tasks) Object.assign(Resources ?? {}, SMALL);
  await write({ $case: "RegisterNode", value: { Node: node } });
  const { EvalID } = await register(job);
  let minted = 0;
  const ledger = {
    state: region.replica.state,
    id: () => `00000000-0000-4000-8000-${String(++minted).padStart(12, "0")}`,
  };
  const rows = Array.from({ length: LARGE_MIN }, (_, n): [number, string] => [n, node.ID]);
  const group = job.TaskGroups[0]?.Name ?? "";
  const outcome = await write({ $case: "ApplyPlan", value: planFor(ledger, EvalID, "web", group, rows) });
  expect(outcome.Placed).toBe(LARGE_MIN);
  return outcome.Index;
}

const SMALL = { CPU: 1, MemoryMB: 1 };

test("without subscribers, a large entry is replayed from the log, and later entries are buffered", async () => {
  const one = await world();
  const { events } = one.region.services;
  const placed = await placeMany(one);
  await one.register(mockJob({ ID: "next" }));
  // Without an index, the stream returns only buffered events.
  expect((await read(events, 0, placed + 1)).map(({ Index }) => Index)).toEqual([placed + 1]);
  const received = await read(events, 1, placed + 1);
  expect(received.map(({ Index, Events }) => [Index, Events.length])).toEqual([
    [1, 1],
    [2, 2],
    [placed, LARGE_MIN + 2],
    [placed + 1, 2],
  ]);
});

function eventsOnHeap({ region }: Awaited<ReturnType<typeof world>>, limitBytes: number, bytes: number) {
  const heap = { limitBytes, bytes, usedBytes: () => bytes, collect: () => undefined };
  return createEvents(region.replica, createClock(), undefined, new HeapGuard(heap, createClock(), silentLogger));
}

test("a large entry is not buffered on a full heap, and its subscriber is told why", async () => {
  const one = await world();
  const events = eventsOnHeap(one, 2 ** 30, 0.9 * 2 ** 30);
  const refused = expect(read(events, 0, 3)).rejects.toThrow("too little memory to build the events");
  const placed = await placeMany(one);
  await refused;
  await one.register(mockJob({ ID: "next" }));
  expect((await read(events, 0, placed + 1)).map(({ Index }) => Index)).toEqual([placed + 1]);
});

test("the buffer takes at most a sixteenth of a small heap", async () => {
  const one = await world();
  const events = eventsOnHeap(one, 16 * 500_000, 0);
  for (const ID of ["a", "b", "c"]) await one.register(mockJob({ ID, Meta: { text: "x".repeat(100_000) } }));
  expect((await read(events, 0, 3)).map(({ Index }) => Index)).toEqual([2, 3]);
});

test("with a current or recent subscriber, a large entry is buffered like any other", async () => {
  const one = await world();
  const { events } = one.region.services;
  const first = read(events, 0, 1);
  const reading = read(events, 0, 3);
  const placed = await placeMany(one);
  expect((await first).map(({ Index }) => Index)).toEqual([1]);
  expect((await reading).map(({ Index }) => Index)).toEqual([1, 2, placed]);
  // All events are still buffered.
  expect((await read(events, 0, placed)).map(({ Index }) => Index)).toEqual([1, 2, placed]);
});
