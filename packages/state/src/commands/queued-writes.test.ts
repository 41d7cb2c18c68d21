import { DAY, MINUTE } from "@steppe/model";
import { OwedWrite, QueuedWrite } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import { Ledger } from "../testing/ledger.ts";

function world() {
  const ledger = new Ledger();
  const queue = (RequestID: string, Region = "eu", Fingerprint = "", bytes = 1) => {
    const Queued = { ...QueuedWrite.create(), Region, Status: "waiting", Expires: ledger.now + 10 * MINUTE };
    const Owed = { ...OwedWrite.create(), Queued, RequestID, Fingerprint, Request: new Uint8Array(bytes) };
    return ledger.run({ $case: "QueueWrite", value: { Owed } });
  };
  const move = (ID: string, Status: string, Term = 0) =>
    ledger.run({ $case: "MoveQueuedWrite", value: { Term, ID, Status, StatusDescription: "" } });
  const statuses = () => [...ledger.state.queuedWrites.values()].map(({ Queued }) => Queued?.Status);
  return { ledger, queue, move, statuses };
}

describe("queued writes", () => {
  test("a repeated write is queued once per region, and again after it has expired", () => {
    const { queue, move, statuses } = world();
    const { QueuedWriteID: id } = queue("a");
    expect(queue("a").QueuedWriteID).toBe(id);
    expect(queue("a", "asia").QueuedWriteID).not.toBe(id);
    expect(queue("a", "eu", "another").Refusal?.Code).toBe("key-reused");
    move(id, "expired");
    expect(queue("a").QueuedWriteID).not.toBe(id);
    expect(statuses()).toEqual(["expired", "waiting", "waiting"]);
  });

  test("a write can be canceled while it waits, but not once it was sent", () => {
    const { queue, move, statuses } = world();
    const [first, second] = [queue("a").QueuedWriteID, queue("b").QueuedWriteID];
    expect(move(first, "").Refusal).toBeUndefined();
    expect(move(first, "sent").Refusal?.Code).toBe("not-found");
    move(second, "sent");
    expect(move(second, "").Refusal?.Message).toContain('already sent to region "eu"');
    expect(statuses()).toEqual(["sent"]);
  });

  test("a leader of another term cannot change a write's status", () => {
    const { queue, move, statuses } = world();
    expect(move(queue("a").QueuedWriteID, "sent", 7).Refusal?.Code).toBe("stale-term");
    expect(statuses()).toEqual(["waiting"]);
  });

  test("a finished write drops its request, and is deleted a day later", () => {
    const { ledger, queue, move, statuses } = world();
    const { QueuedWriteID: id } = queue("a");
    move(id, "done");
    expect(ledger.state.queuedWrites.get(id)?.Request).toHaveLength(0);
    ledger.now += DAY + MINUTE;
    queue("b");
    expect(statuses()).toEqual(["waiting"]);
  });

  test("writes beyond 64 MiB are rejected until earlier writes finish", () => {
    const { queue, move } = world();
    const { QueuedWriteID: id } = queue("a", "eu", "", 40 * 2 ** 20);
    expect(queue("b", "eu", "", 40 * 2 ** 20).Refusal?.Message).toContain("64 MiB");
    move(id, "done");
    expect(queue("b", "eu", "", 40 * 2 ** 20).Refusal).toBeUndefined();
  });

  test("a snapshot keeps queued writes, and the outcomes of delivered writes", () => {
    const { ledger, queue } = world();
    queue("a");
    ledger.run({ $case: "Barrier", value: { Keys: undefined } }, "late", true);
    const state = decodeSnapshot(Uint8Array.from(Buffer.concat([...encodeSnapshot(ledger.state)])));
    expect(state.queuedWrites).toEqual(ledger.state.queuedWrites);
    expect(state.longOutcomes.get("late")).toEqual(ledger.state.longOutcomes.get("late"));
  });

  test("a queued write is still deduplicated after two days, when ordinary outcomes have expired", () => {
    const { ledger } = world();
    const barrier = { $case: "Barrier", value: { Keys: undefined } } as const;
    const first = ledger.run(barrier, "late", true);
    ledger.run(barrier, "ordinary");
    ledger.now += 2 * DAY;
    ledger.run(barrier);
    expect(ledger.run(barrier, "late", true)).toEqual(first);
    expect(ledger.state.outcomeOf("ordinary")).toBeUndefined();
  });
});
