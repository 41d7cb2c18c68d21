// Three servers lead in turn, in terms that are much shorter than the timers of the leader's duties.
import { mockNode } from "@steppe/model/internal";
import { AclObjects, ChangeAcl, DeregisterJob, LockVariable } from "@steppe/proto";
import { HeartbeatCollector, watchHeartbeats } from "@steppe/server/internal";
import { expect, onTestFinished, test } from "vitest";
import { LeaderDuties } from "./duties.ts";
import { collectEverything } from "./gc/loop.ts";
import { Leadership } from "./lease/lease.ts";
import { TestCluster } from "./testing/cluster.ts";

const TERM_S = 5;
const heartbeat = { ttlMinMs: 1_000, graceMs: 1_000, failoverMs: 30_000, perSecondMax: 50 };
const tokens = { thresholdMs: 60_000, includesGlobal: false };
const gc = { intervalMs: 30_000, jobMs: 0, evaluationMs: 0, tokens };
const idOf = (n: number) => mockNode({}, n).ID;

async function regionOf(nodeCount: number) {
  const cluster = new TestCluster();
  const { region, client } = cluster;
  const { clock } = region;
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const collector = new HeartbeatCollector(client, stopping.signal);
  const start = async (holder: string) => {
    const member = region.member(holder);
    const deps = { ...member, isCutOff: () => member.cut, onChange: () => undefined };
    const running = new AbortController();
    const watching = watchHeartbeats(deps, heartbeat, AbortSignal.any([stopping.signal, running.signal]));
    await clock.advance(10);
    const duties = new LeaderDuties({ ...member, nodes: await watching }, { heartbeat, gc });
    const leadership = new Leadership({ holder, address: holder, httpAddress: holder }, member, duties.run);
    leadership.start();
    const stop = async () => {
      running.abort();
      await leadership.stop();
    };
    return { member, stop };
  };
  const servers = [await start("0"), await start("1"), await start("2")];
  await cluster.nodes(nodeCount);
  await clock.advance(500);

  /** `alive`: the nodes that send heartbeats. */
  const wait = async (seconds: number, ...alive: number[]) => {
    for (let second = 0; second < seconds; second++) {
      collector.heard(alive.map(idOf));
      await clock.advance(1_000);
    }
  };
  const leader = () => Number(client.view.lease?.Holder);
  const handOver = async () => {
    const Term = client.view.lease?.Term ?? 0;
    await cluster.write({ $case: "ReleaseLease", value: { Term, Successor: `${(leader() + 1) % 3}` } });
  };
  const restartLeader = async () => {
    const n = leader();
    await servers[n]?.stop();
    servers[n] = await start(`${n}`);
  };
  const terms = async (count: number, alive: number[] = [], change = handOver) => {
    const before = client.view.lease?.Term ?? 0;
    for (let n = 0; n < count; n++) {
      await change();
      await wait(TERM_S, ...alive);
    }
    expect(client.view.lease?.Term).toBe(before + count);
  };
  const outage = async (seconds: number) => {
    for (const { member } of servers) member.cut = true;
    await wait(seconds);
    for (const { member } of servers) member.cut = false;
    const before = client.view.lease?.Term;
    while (client.view.lease?.Term === before) await clock.advance(100);
  };
  const status = (n: number) => client.view.nodes.get(idOf(n))?.Status;
  return { cluster, client, clock, wait, handOver, restartLeader, terms, outage, status };
}

test.each(["handOver", "restartLeader"] as const)(
  "a dead node is down one failover time after the first election, and a live one stays ready (%s)",
  async (change) => {
    const region = await regionOf(2);
    const { client, terms, status } = region;
    await terms(5, [1], region[change]);
    expect([status(0), status(1)]).toEqual(["ready", "ready"]);
    await terms(2, [1], region[change]);
    expect(status(0)).toBe("down");
    expect(JSON.stringify(client.view.nodes.get(idOf(1)))).not.toContain("heartbeat missed");
  },
);

test("a server outage does not use up a node's grace period", async () => {
  const { terms, wait, outage, status } = await regionOf(1);
  await terms(1);
  await outage(600);
  await wait(20);
  expect(status(0)).toBe("ready");
  await wait(10);
  expect(status(0)).toBe("down");
});

test("a node whose time was nearly up before an outage can still reconnect after it", async () => {
  const { terms, wait, outage, status } = await regionOf(1);
  await terms(1);
  await wait(24);
  await outage(600);
  await wait(1);
  expect(status(0)).toBe("ready");
});

test("a node that is back gets a new grace period, even if the next leader missed its heartbeat", async () => {
  const { cluster, terms, status } = await regionOf(1);
  await terms(15);
  expect(status(0)).toBe("down");
  const value = { NodeIDs: [idOf(0)], Status: "ready", Message: "back", Term: 0 };
  await cluster.write({ $case: "UpdateNodeStatus", value });
  await terms(2);
  expect(status(0)).toBe("ready");
});

test("a lock that is not renewed ends one TTL after the first election, not counting an outage", async () => {
  const { cluster, client, terms, outage } = await regionOf(0);
  const Variable = { Namespace: "default", Path: "lock", Lock: { TTL: 30e9 } };
  await cluster.write({ $case: "LockVariable", value: LockVariable.create({ Operation: "acquire", Variable }) });
  await terms(2);
  await outage(600);
  await terms(4);
  expect(client.view.variables.locked.size).toBe(1);
  await terms(3);
  expect(client.view.variables.locked.size).toBe(0);
});

test("a dead job is collected", async () => {
  const { cluster, client, terms } = await regionOf(0);
  cluster.worker("w");
  await cluster.job("web", 0);
  await cluster.write({ $case: "DeregisterJob", value: DeregisterJob.create({ Namespace: "default", JobID: "web" }) });
  await terms(7);
  expect(client.view.jobs.get("default", "web")).toBeUndefined();
});

async function regionWithTokens() {
  const region = await regionOf(0);
  const now = region.clock.wallNs();
  const token = (ID: string, expiresInS?: number, Global = false) => {
    const ExpirationTime = expiresInS === undefined ? undefined : now + expiresInS * 1e9;
    return { AccessorID: ID, SecretID: ID, Global, CreateTime: now - 3_600e9, ExpirationTime };
  };
  const Put = AclObjects.create({
    Tokens: [
      ...Array.from({ length: 5_000 }, (_, n) => token(`old-${n}`, -100)),
      token("global", -100, true),
      token("recent", -1),
      token("valid", 1_000),
      token("lasting"),
    ],
    OneTimeTokens: [
      { OneTimeSecretID: "expired", ExpiresAt: now - 1e9 },
      { OneTimeSecretID: "valid", ExpiresAt: now + 1_000e9 },
    ],
  });
  await region.cluster.write({ $case: "ChangeAcl", value: ChangeAcl.create({ Put }) });
  const { acl } = region.client.view;
  return { ...region, left: () => [[...acl.tokens.keys()], [...acl.oneTimeTokens.keys()]] };
}

test("one round deletes all local tokens that expired before the threshold, and expired one-time tokens", async () => {
  const { terms, left } = await regionWithTokens();
  await terms(7);
  expect(left()).toEqual([["global", "recent", "valid", "lasting"], ["valid"]]);
});

test("a forced collection in the authoritative region deletes all expired tokens", async () => {
  const { client, left } = await regionWithTokens();
  await collectEverything(client, new AbortController().signal, { ...tokens, includesGlobal: true });
  expect(left()).toEqual([["valid", "lasting"], ["valid"]]);
});
