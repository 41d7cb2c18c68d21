import { TestCluster } from "@steppe/leader/internal";
import { DAY, MINUTE, type RegionServices, SteppeError } from "@steppe/model";
import { OwedWrite, QueuedWrite, type WriteOptions } from "@steppe/proto";
import { expect, test } from "vitest";
import { contextOf } from "../testing/context.ts";
import { runOutbox } from "./delivery.ts";
import { expiryOf } from "./queued-writes.ts";

/** Two servers of `us` that queue writes for a fake `eu`, which applies each once and responds with `eu.answer`. */
async function world() {
  const us = new TestCluster();
  const eu = { isReachable: false, done: [] as string[], sent: 0, answer: async () => {} };
  const takeQueuedWrite = async ({ Write: { RequestID } }: { Write: WriteOptions }) => {
    if (!eu.isReachable) throw new SteppeError("no-path-to-region", "No path to region");
    eu.sent += 1;
    if (!eu.done.includes(RequestID)) eu.done.push(RequestID);
    await eu.answer();
  };
  const links = {
    region: "us",
    route: () => ({ federation: { takeQueuedWrite } }) as unknown as RegionServices,
    knownRegions: () => ["us", "eu"],
    liveRegions: () => (eu.isReachable ? ["us", "eu"] : ["us"]),
  };
  const timing = { heartbeat: { ttlMinMs: 1e9, failoverMs: 1e9 } };
  const servers = ["us-1", "us-2"].map((name) =>
    us.server(name, timing, (member, term, signal) => runOutbox(term, contextOf(member, links), signal)),
  );
  await us.region.clock.advance(1_000);
  const queue = async (RequestID: string) => {
    const Expires = us.client.clock.wallNs() + 10 * MINUTE;
    const Queued = { ...QueuedWrite.create(), Region: "eu", Status: "waiting", Expires };
    const Owed = { ...OwedWrite.create(), Queued, RequestID };
    return (await us.write({ $case: "QueueWrite", value: { Owed } })).QueuedWriteID;
  };
  const remove = (ID: string) =>
    us.write({ $case: "MoveQueuedWrite", value: { Term: 0, ID, Status: "", StatusDescription: "" } });
  const pass = async (seconds: number) => {
    for (let n = 0; n < seconds; n++) await us.region.clock.advance(1_000);
  };
  const statuses = () => [...us.client.view.queuedWrites.values()].map(({ Queued }) => Queued?.Status);
  return { us, eu, servers, queue, remove, pass, statuses };
}

test("queued writes are delivered once and in order when the region returns, except a cancelled write", async () => {
  const it = await world();
  await it.queue("a");
  const second = await it.queue("b");
  await it.queue("c");
  await it.pass(60);
  expect(it.statuses()).toEqual(["waiting", "waiting", "waiting"]);
  // No delivery attempt is written to the log while the region is unreachable.
  for (const { Queued } of it.us.client.view.queuedWrites.values())
    expect(Queued?.ModifyIndex).toBe(Queued?.CreateIndex);
  expect((await it.remove(second)).Refusal).toBeUndefined();
  it.eu.isReachable = true;
  await it.pass(3);
  expect(it.statuses()).toEqual(["done", "done"]);
  expect([it.eu.done, it.eu.sent]).toEqual([["a", "c"], 2]);
});

test("a write whose response is lost cannot be cancelled, and is resent until a response arrives", async () => {
  const it = await world();
  it.eu.isReachable = true;
  it.eu.answer = async () => Promise.reject(new SteppeError("outcome-unknown", "no answer"));
  const id = await it.queue("a");
  await it.pass(1);
  expect(it.statuses()).toEqual(["sent"]);
  expect((await it.remove(id)).Refusal?.Code).toBe("refused");
  it.eu.answer = async () => {};
  await it.pass(20);
  expect(it.statuses()).toEqual(["done"]);
  expect(it.eu.done).toEqual(["a"]);
});

test("if the leader dies during delivery, the next leader resends the write to learn its outcome", async () => {
  const it = await world();
  it.eu.isReachable = true;
  it.eu.answer = () => new Promise(() => {});
  await it.queue("a");
  await it.pass(1);
  expect(it.statuses()).toEqual(["sent"]);
  const leader = it.servers.find(({ leadership }) => leadership.term !== undefined);
  if (leader === undefined) throw new Error("nobody leads");
  leader.member.cut = true;
  it.eu.answer = async () => {};
  await it.pass(30);
  expect(it.statuses()).toEqual(["done"]);
  expect([it.eu.done, it.eu.sent]).toEqual([["a"], 2]);
});

test("a write that the region rejects is recorded as refused, with the reason", async () => {
  const it = await world();
  it.eu.isReachable = true;
  it.eu.answer = async () => Promise.reject(new SteppeError("permission-denied", "Permission denied"));
  const id = await it.queue("a");
  await it.pass(2);
  const { Status, StatusDescription } = it.us.client.view.queuedWrites.get(id)?.Queued ?? {};
  expect([Status, StatusDescription]).toEqual(["refused", "Permission denied"]);
});

test("a write expires unsent if its region stays unreachable", async () => {
  const it = await world();
  await it.queue("a");
  await it.pass(11 * 60);
  expect(it.statuses()).toEqual(["expired"]);
  it.eu.isReachable = true;
  await it.pass(20);
  expect(it.eu.sent).toBe(0);
});

test.each([
  ["waiting", 0, "expired"],
  ["sent", 0, undefined],
  ["sent", DAY, "unknown"],
])("the final status of a %s write, %i ns after its expiry, is %s", (Status, late, becomes) => {
  const Queued = { ...QueuedWrite.create(), Status, Expires: 1 };
  expect(expiryOf({ ...OwedWrite.create(), Queued }, 1 + late)?.[0]).toBe(becomes);
});
