import { describe, expect, test } from "vitest";
import { majorityHeardMs, type ReplicationStatus, StreamLeader } from "./stream-leader.ts";

/** A response from leader `a`. `silentMs` is the time since each follower's last contact; 0 means never. */
function answer(silentMs: readonly number[], leads = true): ReplicationStatus {
  const names = ["a", "b", "c", "d", "e"];
  const members = [0, ...silentMs].map((ms, n) => {
    return { name: names[n] ?? "", leader: leads && n === 0, current: true, offline: false, lag: 0, silentMs: ms };
  });
  return { replicas: members.length, members };
}

describe("majorityHeardMs", () => {
  test.each<[string, ReplicationStatus, number | undefined]>([
    ["one replica", answer([]), 0],
    ["all followers in contact", answer([100, 900]), 100],
    ["one of two followers gone", answer([8000, 900]), 900],
    ["both followers silent since a cut", answer([3100, 3200]), undefined],
    ["followers never heard from", answer([0, 0]), undefined],
    ["nobody leads", answer([100, 900], false), undefined],
    ["five members, two followers gone", answer([50, 9000, 70, 9000]), 70],
    ["five members, three followers gone", answer([50, 9000, 9000, 9000]), undefined],
  ])("gives the time since contact with a majority: %s (%s)", (_, status, heardMs) => {
    expect(majorityHeardMs(status)).toBe(heardMs);
  });
});

describe("trust in the stream leader's last index", () => {
  test("a leader is trusted until its longest-silent follower could start an election, or the leader changes", () => {
    const leader = new StreamLeader(() => true);
    expect(leader.isTrusted(0)).toBe(false);
    leader.trust(answer([100, 900]), 10_000);
    expect([leader.isTrusted(12_099), leader.isTrusted(12_100)]).toEqual([true, false]);
    leader.became("b");
    expect(leader.isTrusted(10_001)).toBe(false);
  });

  test("a leader knows the last index only after storing a record, and while all followers are in contact", () => {
    const leader = new StreamLeader(() => true);
    expect(leader.answered(answer([100, 900]))).toBe(false);
    expect(leader.knowsEnd(answer([100, 900]))).toBe(false);
    leader.tookRecord(leader.term);
    expect(leader.knowsEnd(answer([100, 900]))).toBe(true);
    expect(leader.knowsEnd(answer([100, 4000]))).toBe(false);
  });

  test("a leader is trusted only under the read leases of all replicas", () => {
    let granted = ["a", "b", "c"];
    const leader = new StreamLeader((nodes) => nodes.every((node) => granted.includes(node)));
    const status = answer([100, 900]);
    leader.answered(status);
    leader.tookRecord(leader.term);
    leader.trust(status, 0);
    expect([leader.knowsEnd(status), leader.isTrusted(1)]).toEqual([true, true]);
    granted = ["a", "b"];
    expect([leader.knowsEnd(status), leader.isTrusted(1)]).toEqual([false, false]);
  });

  test("a record that was sent before an election does not vouch for the new leader", () => {
    const leader = new StreamLeader(() => true);
    leader.answered(answer([100, 900]));
    const { term } = leader;
    leader.became("b");
    expect(leader.answered(answer([100, 900]))).toBe(true);
    leader.tookRecord(term);
    expect(leader.knowsEnd(answer([100, 900]))).toBe(false);
  });

  test("the leader of a stream with one replica is trusted without read leases", () => {
    const leader = new StreamLeader();
    leader.answered(answer([]));
    leader.trust(answer([]), 0);
    expect([leader.isWorthAsking(), leader.knowsEnd(answer([])), leader.isTrusted(1)]).toEqual([true, true, true]);
  });

  test("the leader of an outside NATS with several replicas is neither trusted nor queried", () => {
    const leader = new StreamLeader();
    const status = answer([100, 900]);
    leader.answered(status);
    leader.tookRecord(leader.term);
    expect([leader.isWorthAsking(), leader.knowsEnd(status)]).toEqual([false, false]);
  });
});
