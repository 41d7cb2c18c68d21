// Nodes are letters, and `a` is the server's own. At first `c` leads the group "log".
import { METADATA_GROUP, type RaftView } from "@steppe/log/nats";
import { expect, test } from "vitest";
import { type Action, AT_START, decideElections, type LeaseAnswer, type Observation } from "./election-rules.ts";

/** A number advances the clock by that many milliseconds. */
type Step = number | ((nowMs: number) => Observation);

/** The actions of the last step. */
function actionsAfter(steps: readonly Step[], grantedUntilMs = 0): readonly Action[] {
  let [state, actions, nowMs] = [AT_START, [] as readonly Action[], 0];
  for (const step of steps) {
    if (typeof step === "number") nowMs += step;
    else ({ state, actions } = decideElections(state, step(nowMs), { node: "a", nowMs, grantedUntilMs, expected: 3 }));
  }
  return actions;
}

const round: Step = () => ({ kind: "round" });
const inspectionEnds: Step = () => ({ kind: "inspection ended" });

function asks(node: string, serverId = node, isStuck = false): Step {
  return () => ({ kind: "request", request: { node, serverId, askedMs: 7, isStuck }, inbox: "inbox" });
}

function answers(node: string, answer: Partial<LeaseAnswer> = {}): Step {
  return (askedMs) => ({ kind: "answer", answer: { node, askedMs, isGranted: false, leaderless: [], ...answer } });
}

function agree(nodes: string, group = "log"): Step[] {
  return [...nodes].map((node) => answers(node, { leaderless: [group] }));
}

function ping(node: string, result: "answered" | "silent" | "disconnected"): Step {
  return () => ({ kind: "ping", node, serverId: node, result });
}

function silent(rounds: number): Step[] {
  return Array(rounds).fill(ping("c", "silent"));
}

/** A step that observes Raft groups. Each argument is one group, given as overrides of the default view. */
function sees(...changes: Partial<RaftView>[]): Step {
  const view = { group: "log", peerId: "A", term: 1, leader: "c", members: [..."abc"], quorum: 2, lastIndex: 1 };
  return () => ({ kind: "groups", views: changes.map((it) => ({ ...view, ...it })) });
}

const ALL_ASK = [asks("a"), asks("b"), asks("c")];
const GONE = ping("c", "disconnected");
const LED = sees({});
const UNLED = sees({ leader: undefined });

function elected(steps: readonly Step[], grantedUntilMs?: number): string[] {
  return actionsAfter(steps, grantedUntilMs).flatMap((it) =>
    it.kind === "elect" ? it.views.map(({ group }) => group) : it.kind,
  );
}

test.each<[string, Step[]]>([
  ["the leader's node has no route", [GONE, ...agree("ab"), LED]],
  ["the leader's node is silent for six rounds", [...silent(6), ...agree("ab"), LED]],
  ["the leader's disk is too slow to step down", [asks("c", "c", true), ...agree("ab"), LED]],
  ["the agreement is 599 ms old", [GONE, ...agree("ab"), 599, LED]],
  ["a server that agreed has asked again", [GONE, ...agree("ab"), asks("b"), LED]],
  ["nobody has led for a second", [UNLED, 1000, ...agree("ab"), UNLED]],
  ["the leader's own server has denied its lead for a second", [...agree("c"), LED, 1000, ...agree("ac"), LED]],
  ["another group has a leader", [GONE, ...agree("ab"), sees({}, { group: "other", leader: "b" })]],
])("an election starts: %s", (_, steps) => {
  expect(elected([...ALL_ASK, ...steps])).toEqual(["log"]);
});

test.each<[string, Step[]]>([
  ["the leader's node is silent for five rounds", [...silent(5), ...agree("ab"), LED]],
  ["the leader's node answers in between", [...silent(5), ping("c", "answered"), ...silent(5), ...agree("ab"), LED]],
  ["the leader's server asks in between", [...silent(5), asks("c"), ...silent(5), ...agree("ab"), LED]],
  ["a follower's disk is too slow", [asks("b", "b", true), LED, 1000, ...agree("ab"), LED]],
  ["the lost node has since restarted", [asks("c", "c2"), GONE, ...agree("ab"), LED]],
  ["a follower is lost", [ping("b", "disconnected"), LED, 1000, ...agree("ab"), LED]],
  ["the server's own node leads", [...agree("a"), sees({ leader: "a" }), 1000, ...agree("ab"), sees({ leader: "a" })]],
  [
    "rule 2, a node of another group never asked",
    [GONE, ...agree("ab"), sees({}, { group: "other", leader: "a", members: [..."abcd"] })],
  ],
  ["rule 3, the server is cut off itself", [GONE, ping("b", "disconnected"), ...agree("a"), LED]],
  ["rule 3, only the server's own link to the leader is bad", [GONE, ...agree("a"), answers("b"), LED]],
  ["rule 3, the agreement is about another group", [GONE, ...agree("ab", "other"), LED]],
  ["rule 3, the agreement is from outside the group", [asks("d"), GONE, ...agree("ad"), LED]],
  ["rule 3, the agreement is 600 ms old", [GONE, ...agree("ab"), 600, LED]],
  ["rule 3, a node has restarted since its server agreed", [GONE, ...agree("ab"), asks("b", "b2"), LED]],
  ["rule 4, a campaign may be under way", [UNLED, 999, ...agree("ab"), UNLED]],
  ["rule 4, a new term has begun", [UNLED, 1000, ...agree("ab"), sees({ leader: undefined, term: 2 })]],
  ["rule 4, the lost leader was only just given up", [GONE, LED, 1000, ...agree("ab"), UNLED]],
  ["the group has no entries", [GONE, ...agree("ab"), sees({ lastIndex: 0 })]],
])("no election starts: %s", (_, steps) => {
  expect(elected([...ALL_ASK, ...steps])).toEqual([]);
});

test("rule 2, without one server's request, an election waits for NATS's shortest timeout", () => {
  const after = (ms: number, view = UNLED) => elected([asks("a"), asks("b"), view, ms, ...agree("ab"), view]);
  expect([after(3999), after(4000), after(4000, LED)]).toEqual([[], ["log"], []]);
});

test("rule 1, an election waits until the last granted lease has expired", () => {
  const after = (ms: number) => elected([...ALL_ASK, GONE, ms, ...agree("ab"), LED], 550);
  expect([after(549), after(550)]).toEqual([[], ["log"]]);
});

test.each<[string, Step[], Partial<LeaseAnswer>]>([
  ["grants a lease while all groups have leaders", [LED], { isGranted: true, leaderless: [] }],
  [
    "grants none while one has no leader",
    [sees({}, { group: "other", leader: undefined })],
    { isGranted: false, leaderless: ["other"] },
  ],
  ["grants none while a leader is lost", [GONE, LED], { isGranted: false, leaderless: ["log"] }],
  ["grants none as an election starts", [GONE, ...agree("ab"), LED], { isGranted: false }],
  ["grants one under the next leader", [GONE, LED, sees({ leader: "b", term: 3 })], { isGranted: true }],
  ["grants one once the inspection has ended", [GONE, LED, inspectionEnds], { isGranted: true, leaderless: [] }],
  ["names the servers that answered within 600 ms", [answers("c"), 1, answers("b"), 599], { reached: ["b", "a"] }],
])("an answer %s", (_, steps, answer) => {
  expect(actionsAfter([...ALL_ASK, ...steps, asks("b")])).toMatchObject([
    { kind: "answer", inbox: "inbox", answer: { node: "a", askedMs: 7, ...answer } },
  ]);
});

test.each<[string, Partial<LeaseAnswer>, string[] | undefined]>([
  ["a grant is held from the time of the request", { isGranted: true, reached: [..."ab"] }, [..."ab"]],
  ["a grant without reached nodes", { isGranted: true }, []],
  ["a refusal gives no lease", { isGranted: false, reached: [..."ab"] }, undefined],
])("%s", (_, answer, reached) => {
  const held = reached === undefined ? [] : [{ kind: "hold lease", node: "b", askedMs: 40, reached }];
  expect(actionsAfter([...ALL_ASK, 100, answers("b", { askedMs: 40, ...answer })])).toEqual(held);
});

test.each<[string, Step[], boolean]>([
  ["is new", [asks("d")], true],
  ["has restarted", [asks("c", "c2")], true],
  ["is lost", [GONE], true],
  ["answers again", [GONE, ping("c", "answered")], true],
  ["is still there", [asks("c")], false],
  ["is still lost", [GONE, GONE], false],
  ["misses a ping", silent(1), false],
])("groups are inspected for 5 s after a change: a node %s", (_, steps, isChange) => {
  const inspections = actionsAfter([...ALL_ASK, 100, ...steps]).filter(({ kind }) => kind === "inspect");
  expect(inspections).toEqual(isChange ? [{ kind: "inspect", untilMs: 5100 }] : []);
});

test("a round pings the other nodes", () => {
  expect(actionsAfter([...ALL_ASK, asks("c", "c2"), round])).toEqual([
    { kind: "ping", node: "b", serverId: "b" },
    { kind: "ping", node: "c", serverId: "c2" },
  ]);
});

test("leadership moves five rounds after the last response over a bad link has expired", () => {
  const reachesAll = (node: string) => answers(node, { reached: [..."abc"] });
  const transfersAfter = (rounds: number) =>
    actionsAfter([
      ...ALL_ASK,
      reachesAll("c"),
      ...Array(rounds)
        .fill([200, reachesAll("b"), round])
        .flat(),
    ]).filter(({ kind }) => kind === "transfer");
  expect(transfersAfter(6)).toEqual([]);
  expect(transfersAfter(7)).toEqual([{ kind: "transfer", candidates: ["b"], unreached: ["c"] }]);
});

/** Steps in which a new cluster's first election has no winner for `ms`, and `nodes` report that. */
function failsFor(ms: number, change: Partial<RaftView> = {}, nodes = "abc"): Step[] {
  const view = { group: METADATA_GROUP, leader: undefined, lastIndex: 0, ...change };
  return [sees(view), ms, ...agree(nodes, view.group), sees(view)];
}

test.each<[string, Step[], boolean]>([
  ["all have waited for a round", failsFor(200), true],
  ["the votes may be on their way", failsFor(199), false],
  ["a server is missing", failsFor(200, {}, "ab"), false],
  ["another server is first by name", [asks("A"), ...failsFor(200, {}, "abA")], false],
  ["nobody has campaigned yet", failsFor(200, { term: 0 }), false],
  ["the cluster has had a leader", failsFor(200, { lastIndex: 1 }), false],
  ["the group is a stream's", failsFor(200, { group: "log" }), false],
  ["the restarted node may be campaigning", [...failsFor(200), ...failsFor(999)], false],
  ["the third time", [...failsFor(200), ...failsFor(1000), ...failsFor(1000)], true],
  ["the fourth time", [...failsFor(200), ...failsFor(1000), ...failsFor(1000), ...failsFor(1000)], false],
])("whether a failed first election is repeated: %s", (_, steps, isRepeated) => {
  expect(actionsAfter([...ALL_ASK, ...steps])).toEqual(isRepeated ? [{ kind: "bootstrap" }] : []);
});

test("groups are inspected for longer after a node with a slow disk has tried to step down", () => {
  const stuck: Step = () => ({
    kind: "request",
    request: { node: "c", serverId: "c", askedMs: 7, isStuck: true, syncMs: 2000 },
    inbox: "inbox",
  });
  expect(actionsAfter([...ALL_ASK, stuck])).toContainEqual({ kind: "inspect", untilMs: 25_000 });
});
