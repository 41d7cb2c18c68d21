import { settle } from "@steppe/runtime/internal";
import { describe, expect, test, vi } from "vitest";
import { type Member, TestRegion } from "../testing/region.ts";
import type { LeaseDeps } from "./deps.ts";
import { Leadership } from "./lease.ts";

interface Server {
  readonly member: Member;
  readonly leadership: Leadership;
  /** The history of this server's duties: "+N" when term N started, and "-N" when it ended. */
  readonly story: string[];
}

const unfit = new Map<Member, string>();

const latencies = new Map<Member, number>();

/** Makes the member's commands take as long as `latencies` says. */
function slowLog(member: Member): Pick<LeaseDeps, "propose" | "latencyMs"> {
  const latencyMs = () => latencies.get(member) ?? 0;
  return {
    latencyMs,
    async propose(kind, options) {
      if (latencyMs() > 0) await member.clock.after(latencyMs(), options?.signal);
      return await member.propose(kind, options);
    },
  };
}

function serve(member: Member, fail?: () => Error | undefined, isAlone = false): Server {
  const story: string[] = [];
  const { name: holder } = member;
  const options = { holder, address: `${holder}:4647`, httpAddress: `${holder}:4646`, isAlone };
  const leadership = new Leadership(
    options,
    { ...member, ...slowLog(member), unfit: () => unfit.get(member) },
    async (term, signal) => {
      story.push(`+${term}`);
      const failure = fail?.();
      if (failure !== undefined) throw failure;
      await new Promise((resolve) => signal.addEventListener("abort", resolve, { once: true }));
      story.push(`-${term}`);
    },
  );
  leadership.start();
  return { member, leadership, story };
}

describe("leadership (3 servers)", () => {
  async function threeServers() {
    const region = new TestRegion();
    const [a, b, c] = ["a", "b", "c"].map((name) => serve(region.member(name))) as [Server, Server, Server];
    await region.clock.advance(500);
    const leader = [a, b, c].find(({ leadership }) => leadership.term !== undefined) as Server;
    const others = [a, b, c].filter((server) => server !== leader) as [Server, Server];
    return { region, all: [a, b, c], leader, others };
  }
  const terms = (servers: readonly Server[]) => servers.map(({ leadership }) => leadership.term);

  test("exactly one server becomes the leader, and keeps its term", async () => {
    const { region, all, leader } = await threeServers();
    await region.clock.advance(60_000);
    expect(leader.story).toEqual(["+1"]);
    expect(terms(all).filter((term) => term !== undefined)).toEqual([1]);
    expect(leader.member.view.lease).toMatchObject({ Term: 1, Holder: leader.member.name });
  });

  test("a partitioned leader stops before another server starts leading", async () => {
    const { region, leader, others } = await threeServers();
    leader.member.cut = true;
    await region.clock.advance(1_900);
    expect(terms(others)).toEqual([undefined, undefined]);
    await region.clock.advance(810);
    expect(leader.story).toEqual(["+1", "-1"]);
    await region.clock.advance(1_000);
    expect(others.flatMap(({ story }) => story)).toEqual(["+2"]);
  });

  test("a leader that becomes unfit hands over, and the lease does not return", async () => {
    const { region, leader, others } = await threeServers();
    unfit.set(leader.member, "its disk is slow");
    await region.clock.advance(1_200);
    expect(others.flatMap(({ story }) => story)).toEqual(["+2"]);
    await region.clock.advance(60_000);
    expect(leader.story).toEqual(["+1", "-1"]);
  });

  test("an unfit server leads when no other can, and keeps its term", async () => {
    const { region, leader, others } = await threeServers();
    for (const { member } of others) member.cut = true;
    unfit.set(leader.member, "its disk is slow");
    await region.clock.advance(60_000);
    expect(leader.story).toEqual(["+1", "-1", "+2"]);
  });

  test("an unfit server that wins the claim after an outage hands over", async () => {
    const { region, all, others } = await threeServers();
    const [slow] = others;
    unfit.set(slow.member, "its disk is slow");
    for (const { member } of all) member.cut = true;
    await region.clock.advance(10_000);
    slow.member.cut = false;
    while (slow.story.length === 0) await region.clock.advance(50);
    for (const { member } of all) {
      member.cut = false;
      member.catchUp();
    }
    await region.clock.advance(10_000);
    expect(slow.story).toEqual(["+2", "-2"]);
    expect(terms(all).filter((term) => term !== undefined)).toEqual([3]);
  });

  test("a slow log elects a leader, which keeps its term", async () => {
    const { region, all } = await threeServers();
    for (const { member } of all) latencies.set(member, 4_000);
    await region.clock.advance(20_000);
    const settled = terms(all);
    expect(settled.filter((term) => term !== undefined)).toHaveLength(1);
    await region.clock.advance(120_000);
    expect(terms(all)).toEqual(settled);
  });

  test("a leader that misses the outcome of a shorter renewal still stops before another starts", async () => {
    const { region, leader, others } = await threeServers();
    latencies.set(leader.member, 1_500);
    await region.clock.advance(10_000);
    expect(leader.story).toEqual(["+1"]);
    latencies.delete(leader.member);
    const { member } = leader;
    const { propose } = member;
    // The first renewal with the usual TTL reaches the log, and nothing comes back.
    vi.spyOn(member, "propose").mockImplementation((kind, options) => {
      member.lagging ||= kind.$case === "ClaimLease" && kind.value.TTL === 3e9;
      return propose(kind, options).finally(() => Object.assign(member, { cut: member.lagging }));
    });
    while (terms(others).every((term) => term === undefined)) await region.clock.advance(50);
    expect(leader.story).toEqual(["+1", "-1"]);
  });

  test("a partitioned leader returns as a follower", async () => {
    const { region, leader } = await threeServers();
    leader.member.cut = true;
    await region.clock.advance(10_000);
    leader.member.cut = false;
    leader.member.catchUp();
    await region.clock.advance(10_000);
    expect(leader.leadership.term).toBeUndefined();
    expect(leader.member.view.lease?.Term).toBe(2);
  });

  test("a stopping leader releases the lease, and another server leads immediately", async () => {
    const { region, leader, others } = await threeServers();
    await leader.leadership.stop();
    expect(leader.story).toEqual(["+1", "-1"]);
    await region.clock.advance(50);
    expect(others.flatMap(({ story }) => story)).toEqual(["+2"]);
  });

  test("another server can take over from a leader whose duties fail", async () => {
    const region = new TestRegion();
    const failing = serve(region.member("failing"), () => new Error("no disk"));
    await region.clock.advance(100);
    const healthy = serve(region.member("healthy"));
    await region.clock.advance(5_000);
    expect(failing.story.length).toBeGreaterThan(0);
    await failing.leadership.stop();
    await region.clock.advance(5_000);
    expect(healthy.leadership.term).toBeDefined();
  });

  test("a claim that is applied only after its timeout is released without waiting for expiry", async () => {
    const { region, leader, others } = await threeServers();
    leader.member.cut = true;
    // The other servers' claims reach the log, but their replicas apply them only after the claims have timed out.
    for (const { member } of others) member.lagging = true;
    await region.clock.advance(6_100);
    expect(region.member("observer").view.lease?.Term).toBe(2);
    for (const { member } of others) {
      member.lagging = false;
      member.catchUp();
    }
    await region.clock.advance(400);
    expect(others.flatMap(({ story }) => story)).toEqual(["+3"]);
  });

  test("the leader retries its renewal and keeps its term through a brief log outage", async () => {
    const { region, leader } = await threeServers();
    leader.member.cut = true;
    await region.clock.advance(1_500);
    leader.member.cut = false;
    await region.clock.advance(5_000);
    expect(leader.story).toEqual(["+1"]);
  });
});

describe("leadership, clocks", () => {
  test.each([
    ["an hour ahead", 3_600_000],
    ["an hour behind", -3_600_000],
  ])("leadership is handed over normally when one wall clock is %s (2 servers)", async (_, skewMs) => {
    const region = new TestRegion();
    const skewed = serve(region.member("skewed", region.clock.twin(skewMs)));
    await region.clock.advance(100);
    const other = serve(region.member("other"));
    await region.clock.advance(30_000);
    expect([skewed.story, other.story]).toEqual([["+1"], []]);
    skewed.member.cut = true;
    await region.clock.advance(4_000);
    expect([skewed.story, other.story]).toEqual([["+1", "-1"], ["+2"]]);
  });

  test("a leader with a slow clock still stops before the next leader starts (2 servers)", async () => {
    const region = new TestRegion();
    const slow = serve(region.member("slow", region.clock.twin(0, 0.95)));
    await region.clock.advance(200);
    const other = serve(region.member("other"));
    await region.clock.advance(5_000);
    slow.member.cut = true;
    for (let ms = 0; ms < 6_000; ms += 10) {
      await region.clock.advance(10);
      expect(slow.leadership.term !== undefined && other.leadership.term !== undefined).toBe(false);
    }
    expect(other.leadership.term).toBe(2);
  });
});

test("a suspended leader is fenced off, and stops when it sees the next term (2 servers)", async () => {
  const region = new TestRegion();
  // Simulates a suspended process by freezing its monotonic clock and its replica.
  let stoodMs = 0;
  const { clock } = region;
  const own = { ...clock, monotonicMs: () => clock.monotonicMs() - stoodMs, after: clock.after };
  const stopped = serve(region.member("stopped", own));
  await clock.advance(100);
  const other = serve(region.member("other"));
  stopped.member.lagging = true;
  for (let ms = 0; ms < 5_000; ms += 10) {
    stoodMs += 10;
    await clock.advance(10);
  }
  expect([stopped.leadership.term, other.leadership.term]).toEqual([1, 2]);
  const refused = other.member.propose({ $case: "UpsertEvaluations", value: { Term: 1, Evaluations: [] } });
  expect((await refused).Refusal?.Code).toBe("stale-term");
  stopped.member.lagging = false;
  stopped.member.catchUp();
  await settle();
  expect(stopped.story).toEqual(["+1", "-1"]);
});

test("a server that is alone leads without waiting (1 server)", async () => {
  const { member, story } = serve(new TestRegion().member("a"), undefined, true);
  await settle();
  expect(story).toEqual(["+1"]);
  expect(member.view.lease).toMatchObject({ Term: 1, Holder: "a" });
});

test("a server leads after a shortened wait if the region was down for a long time (1 server)", async () => {
  const region = new TestRegion();
  const before = serve(region.member("a"));
  await region.clock.advance(100);
  before.member.cut = true;
  await region.clock.advance(3_600_000);
  const after = serve(region.member("a"));
  await region.clock.advance(1_850);
  expect(after.story).toEqual(["+2"]);
});

test("a diverged replica stops at the leader's next lease renewal (2 servers)", async () => {
  const region = new TestRegion();
  const leader = serve(region.member("a"));
  await region.clock.advance(100);
  const astray = region.member("b");
  astray.lagging = true;
  await region.clock.advance(2_000);
  astray.state.digest.word(7);
  astray.lagging = false;
  expect(() => astray.catchUp()).toThrow(/digest .* differs/);
  await leader.leadership.stop();
  await settle();
});

test("a server that stands for election late claims the lease as it is then", async () => {
  const region = new TestRegion();
  const late = new Leadership({ holder: "late", address: "", httpAddress: "" }, region.member("late"), async () => {});
  const first = serve(region.member("first"));
  await region.clock.advance(2_000);
  await first.leadership.stop();
  late.start();
  await region.clock.advance(4_000);
  expect(late.term).toBe(2);
});
