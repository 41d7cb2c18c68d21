// The real voters and state machines of three regions, on a clock that the test moves.
import { type Clock, SECOND } from "@steppe/model";
import { Ballot } from "@steppe/proto";
import { decodeSnapshot, encodeSnapshot, tableDigests } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { beforeEach, expect, test } from "vitest";
import { Quorum } from "./quorum.ts";
import { LEASE_RULES as rules } from "./rules.ts";
import { Voter } from "./voter.ts";

const Voters = ["ap", "eu", "us"];
const EXPIRY_MS = 16_000;
let nowMs = 0;
let regions: Map<string, { ledger: Ledger; voter: Voter }>;
const clock = { monotonicMs: () => nowMs, wallNs: () => 1_700_000_000e9 + nowMs * 1e6 } as Clock;

/** Starts the region's server, by default on an empty log. Returns a way to apply another server's command. */
function start(name: string, ledger = new Ledger(), own = clock) {
  let listener = (_: never) => {};
  const voter = new Voter({
    state: ledger.state,
    clock: own,
    rules,
    catchUp: async () => {},
    onApplied: (given) => {
      listener = given;
      return () => {};
    },
    propose: async (kind) => {
      ledger.now = clock.wallNs();
      const applied = ledger.step(kind);
      listener(applied as never);
      return applied.outcomes[0] ?? expect.unreachable();
    },
  });
  regions.set(name, { ledger, voter });
  return (kind: Parameters<Ledger["step"]>[0]) => listener(ledger.step(kind) as never);
}

const of = (name: string) => regions.get(name) ?? expect.unreachable();

/** A quorum client in `region` that can reach only the regions in `reached`. */
function from(region: string, ...reached: string[]) {
  const route = (name: string) => ({
    federation: {
      vote: (request: never, call: never) =>
        reached.includes(name) ? of(name).voter.cast(request, call) : Promise.reject(new Error("No path to region")),
    },
  });
  return new Quorum({ region, voter: of(region).voter, route: route as never, rules });
}

const ballot = (Holder: string, Epoch: number, more: Partial<Ballot> = {}) =>
  Ballot.create({ Key: "default/db", Voters, Holder, Epoch, TTL: 15 * SECOND, ...more });
const granted = async (tally: Promise<{ isGranted: boolean }>) => (await tally).isGranted;
const FIRST = ballot("us", 1);

beforeEach(async () => {
  regions = new Map();
  for (const name of Voters) start(name);
  expect(await granted(from("us", "eu", "ap").acquire(FIRST, false))).toBe(true);
});

test("the first lease needs all voters, and later ones a majority", async () => {
  const other = { Key: "default/other" };
  expect(await granted(from("us", "eu").acquire(ballot("us", 1, other), false))).toBe(false);
  expect(await granted(from("us", "eu").renew(FIRST))).toBe(true);
  expect(await granted(from("us").renew(FIRST))).toBe(false);
});

test("another region gets the lease only when the last renewal has expired, and the old epoch is over", async () => {
  nowMs += 10_000;
  await from("us", "ap").renew(FIRST);
  nowMs += EXPIRY_MS - 1;
  expect(await granted(from("eu", "ap").acquire(ballot("eu", 2), true))).toBe(false);
  nowMs += 1;
  expect(await granted(from("eu", "ap").acquire(ballot("eu", 2), true))).toBe(true);
  nowMs += EXPIRY_MS;
  expect(await granted(from("us", "eu", "ap").renew(FIRST))).toBe(false);
});

test("a release frees the lease at once, and no late renewal revives it", async () => {
  await from("us", "eu", "ap").release(FIRST);
  expect(await granted(from("us", "eu", "ap").renew(FIRST))).toBe(false);
  expect(await granted(from("eu", "ap").acquire(ballot("eu", 2), true))).toBe(true);
});

test("the late release of a failed attempt does not free the lease of the next attempt", async () => {
  nowMs += EXPIRY_MS;
  await from("eu", "ap").acquire(ballot("eu", 2, { ID: "second" }), true);
  await from("eu", "ap").release(ballot("eu", 2, { ID: "first" }));
  expect(await granted(from("ap", "us").acquire(ballot("ap", 3), true))).toBe(false);
});

test.each(["wiped", "restored"])("a %s voter counts only once what it may have promised has expired", async (how) => {
  const { ledger } = of("ap");
  await from("us", "eu", "ap").release(FIRST);
  const snapshot = Buffer.concat([...encodeSnapshot(ledger.state)]);
  expect(tableDigests(decodeSnapshot(snapshot))).toEqual(tableDigests(ledger.state));
  const saved = new Map(ledger.state.votes);
  await from("us", "ap").acquire(ballot("us", 2, { TTL: 30 * SECOND }), true);
  for (const [key, vote] of saved) ledger.state.votes.set(key, vote);
  ledger.state.continueAt(ledger.state.index);
  start("ap", how === "wiped" ? undefined : ledger);

  const attempt = (Epoch: number) => from("eu", "ap").acquire(ballot("eu", Epoch, { LongestTTL: 30 * SECOND }), true);
  for (const Epoch of [3, 4]) {
    expect(await granted(attempt(Epoch))).toBe(false);
    await from("eu", "ap").release(ballot("eu", Epoch));
    nowMs += EXPIRY_MS;
  }
  expect(await granted(attempt(5))).toBe(true);
});

test("a release does not confirm a wiped voter", async () => {
  start("ap");
  nowMs += EXPIRY_MS;
  await from("us", "ap").release(FIRST);
  expect(of("ap").ledger.state.votes.get(FIRST.Key)).toMatchObject({ Ballot: { Released: true }, Founded: false });
});

test("wiped voters cannot pass for new ones while one voter remembers", async () => {
  nowMs += EXPIRY_MS;
  start("us");
  start("eu");
  expect(await granted(from("us", "eu", "ap").acquire(ballot("us", 2), false))).toBe(false);
});

test("the holder's own vote shows that its lease has lapsed, even after its region was down", async () => {
  nowMs += EXPIRY_MS - 1;
  await from("us").renew(FIRST);
  expect(of("us").voter.hasLapsed(FIRST)).toBe(false);
  nowMs += 1;
  expect(of("us").voter.hasLapsed(FIRST)).toBe(true);
  start("us", of("us").ledger);
  expect(of("us").voter.hasLapsed(FIRST)).toBe(true);
});

const RENEWAL = {
  $case: "CastVote",
  value: { Ballot: FIRST, ExpiredIndex: 0, Confirms: [] as string[], ForgottenBefore: 0 },
} as const;

test("a vote that is replayed after a start does not renew a lapsed lease, but is still kept as a promise", () => {
  nowMs += 3_600_000;
  const applyNext = start("us", of("us").ledger);
  applyNext(RENEWAL);
  expect(of("us").voter.hasLapsed(FIRST)).toBe(true);
  expect(of("us").voter.expiresInMs(FIRST.Key)).toBe(EXPIRY_MS);
});

test("a server whose wall clock is ahead trusts the votes that are cast after it has caught up", async () => {
  const ahead = { ...clock, wallNs: () => clock.wallNs() + 60 * SECOND };
  const applyNext = start("us", of("us").ledger, ahead);
  await new Promise(setImmediate);
  applyNext(RENEWAL);
  expect(of("us").voter.hasLapsed(FIRST)).toBe(false);
});

test("a new holder learns the times that a majority has reserved", async () => {
  await from("us", "ap").renew({ ...FIRST, Reserved: 7 });
  nowMs += EXPIRY_MS;
  const { votes } = await from("eu", "ap").acquire(ballot("eu", 2), true);
  expect(votes.map(({ Ballot }) => Ballot?.Reserved)).toContain(7);
});

test("voters accept a new voter set only while the lease is free, and then reject the old set", async () => {
  const change = { Ballot: ballot("", 0, { Voters: ["eu", "sa", "us"] }), Founded: false, Confirms: [] };
  const cast = async () => (await of("eu").voter.cast(change, { timeoutMs: 1 } as never)).Rejection;
  expect(await cast()).toBe('region "us" holds the lease');
  nowMs += EXPIRY_MS;
  expect(await cast()).toBe("");
  expect((await from("ap", "eu").acquire(ballot("ap", 2), true)).problems).toContain(
    `region "eu": the job's voters are eu, sa, us`,
  );
});
