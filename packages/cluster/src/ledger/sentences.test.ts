import { expect, test } from "vitest";
import { compareTasks, type ObservedTask } from "./allocations.ts";
import type { Entry } from "./entries.ts";
import type { Effect } from "./observe.ts";
import { NO_RESPONSE } from "./reachability.ts";
import type { SchedulingEffect } from "./scheduling.ts";
import { describeBriefly, describeFailure, type Facts, SENTENCES, sentencesOf } from "./sentences.ts";
import { summarize } from "./summary.ts";

type Case = Partial<Facts>;

const SCHEDULING: SchedulingEffect = {
  isScheduling: true,
  wasScheduling: true,
  longestPauseMs: 0,
  problem: undefined,
  remedy: undefined,
};
const HEALTHY: Effect = {
  region: "eu",
  isWritable: true,
  wasWritable: true,
  isDenied: false,
  longestPauseMs: 0,
  longestGapMs: 50,
  acknowledged: 2,
  lost: 0,
  leader: "eu/server-1",
  formerLeader: "eu/server-1",
  refusal: undefined,
  silentServers: [],
  scheduling: SCHEDULING,
};
const COMPOSE_DB = "steppe-66dc8d13-compose-db-1";
const QUIET: Facts = {
  operation: { kind: "heal" },
  effects: [HEALTHY],
  unreachable: [],
  partlyUnreachable: [],
  unreadyNodes: [],
  running: [],
  containers: [],
  restoredContainers: [],
  failoverJobs: [],
  ledger: summarize([]),
};
const WRITE: Entry = {
  id: 1,
  kind: "job",
  namespace: "default",
  name: "web",
  region: "eu",
  time: "",
  count: 1,
  index: 5,
};
const TASK: ObservedTask = { allocation: "a", task: "main", instance: "1", state: "running", hasAgent: true };
const FROZEN: ObservedTask = { ...TASK, state: "frozen" };
const ORPHAN: ObservedTask = { ...TASK, hasAgent: false };
const OTHER: ObservedTask = { ...TASK, allocation: "b" };

const region = (effect: Partial<Effect>): Case => ({ effects: [{ ...HEALTHY, ...effect }] });
const route = (answer: string): Case => ({ unreachable: [{ from: "us", to: "eu", answer }] });
const tasks = (before: ObservedTask[], after?: ObservedTask[]): Case => ({
  running: [compareTasks("eu", before, after)],
});
const write = (entry: Partial<Entry>, wasAsked = true): Case => ({
  ledger: summarize([
    {
      region: "eu",
      wasAsked,
      entries: [
        { ...WRITE, verdict: "confirmed" },
        { ...WRITE, ...entry },
      ],
    },
  ]),
});

const down = region({
  isWritable: false,
  leader: undefined,
  longestPauseMs: 9,
  refusal: "full",
  silentServers: ["eu/server-1"],
});
const silent = region({ silentServers: ["eu/server-2"] });
const cutOff: Case = { ...silent, cuts: new Map([["eu/server-2", [{ kind: "cut", target: "eu/server-2" }]]]) };
const undone: Case = { operation: { kind: "undo", id: 3 }, undone: { kind: "kill", target: "eu/server-2" } };
const denied = region({ isWritable: false, isDenied: true });
const stalled = region({ longestPauseMs: 1_500, longestGapMs: 1_500 });
const delayed = region({ longestGapMs: 800 });
const back = region({ wasWritable: false, longestPauseMs: 2_000 });
const scheduling = (it: Partial<SchedulingEffect>): Case => region({ scheduling: { ...SCHEDULING, ...it } });
const stuck = scheduling({ isScheduling: false, longestPauseMs: 3_000, problem: "it has no leader", remedy: "Wait." });
const paused = scheduling({ longestPauseMs: 2_500 });
const resumed = scheduling({ wasScheduling: false, longestPauseMs: 600 });
const unobserved = region({ scheduling: undefined });
const [confirmed, lost, unchecked] = [write({ verdict: "confirmed" }), write({ verdict: "lost" }), write({}, false)];
const queued = write({ queue: { region: "us", id: "q" } });
const [same, replaced] = [tasks([TASK], [TASK]), tasks([TASK], [{ ...TASK, instance: "2" }])];

type Cases = readonly [text: string, isTrue: Case, isFalse: Case, ...alsoFalse: Case[]];

const CASES: Readonly<Record<string, Cases>> = {
  done: ["Removed all network and API faults.", down, {}],
  healed: ["Removed all network and API faults. All regions can reach each other.", {}, down, route("no"), denied],
  undone: ["The fault was `kill eu/server-2`.", undone, {}],
  sparesTasks: [
    "Tasks are not affected: `cut` acts only on Steppe's own connections. Use `partition` to include them.",
    { operation: { kind: "cut", target: "eu" } },
    { operation: { kind: "partition", target: "eu" } },
  ],
  apiFault: [
    "The test writes below bypass this fault: it affects only your own clients.",
    { operation: { kind: "api-reset", target: "eu" } },
    {},
  ],
  newLeader: ["The leader of eu is now eu/server-2 (was eu/server-1).", region({ leader: "eu/server-2" }), {}, down],
  noLeader: ["No working leader was found in eu.", region({ leader: undefined }), {}, down],
  silentServers: [
    "No write to Steppe's own state was acknowledged by eu/server-2.",
    region({ silentServers: ["eu/server-2"] }),
    {},
    down,
  ],
  cutFromLog: [
    "eu/server-2 is running, but takes no writes: it is cut off from the log of eu by `cut eu/server-2`.",
    cutOff,
    silent,
    { ...cutOff, ...down },
  ],
  notServing: ["eu/server-2 is running, but its test writes failed or got no response.", silent, cutOff, {}, down],
  denied: ["eu could not be observed: access control rejected the test writes.", denied, down],
  unwritable: ["eu is not accepting writes to Steppe's own state (full).", down, denied, stalled],
  uninterrupted: ["eu accepted writes to Steppe's own state throughout.", {}, delayed, stalled, down, back, denied],
  delayed: [
    "eu accepted writes to Steppe's own state throughout. The longest gap between acknowledgements was 0.8 s.",
    delayed,
    {},
    stalled,
  ],
  interrupted: ["eu was unavailable for writes to Steppe's own state for 1.5 s.", stalled, {}, down, back],
  recovered: ["eu accepted writes to Steppe's own state again after 2.0 s.", back, stalled, down],
  unscheduled: ["Region eu cannot schedule: it has no leader. Wait.", stuck, {}, paused, unobserved],
  schedulingPaused: ["eu could not schedule for 2.5 s.", paused, {}, stuck, resumed, unobserved],
  schedulingResumed: ["eu could schedule again after 0.6 s.", resumed, {}, stuck, paused, unobserved],
  keptScheduling: ["eu could schedule throughout.", {}, stuck, paused, resumed, unobserved],
  errorResponse: ["eu is unreachable from us: No path to region.", route("No path to region"), route(NO_RESPONSE)],
  noResponse: ["eu is unreachable from us: requests got no response.", route(NO_RESPONSE), route("no")],
  unreadyNode: [
    "eu/client-1 is running, but its region does not list it as ready.",
    { unreadyNodes: ["eu/client-1"] },
    {},
  ],
  nothingLost: ["Lost: none of 2 acknowledged writes to Steppe's own state.", confirmed, lost, unchecked, {}],
  lost: ["Lost: 1 of 2 acknowledged writes to Steppe's own state.", lost, confirmed, unchecked],
  doubled: ["Doubled: 1 of 2 acknowledged writes to Steppe's own state.", write({ doubled: "Twice." }), confirmed],
  unchecked: ["Unchecked: 1 of 2 acknowledged writes to Steppe's own state; 1 confirmed.", unchecked, confirmed, lost],
  allRanOn: [
    "The only allocation kept running.",
    same,
    replaced,
    tasks([TASK], [OTHER]),
    tasks([TASK], [FROZEN]),
    tasks([TASK]),
  ],
  unlisted: ["The tasks in eu could not be listed.", tasks([TASK]), tasks([TASK], [])],
  ended: ["The tasks of 1 allocation in eu stopped.", tasks([TASK], []), tasks([TASK]), replaced],
  restarted: ["The tasks of 1 allocation in eu were restarted.", replaced, same],
  frozen: ["The tasks of 1 allocation in eu are frozen.", tasks([TASK], [FROZEN]), tasks([TASK], [ORPHAN])],
  thawed: ["The tasks of 1 allocation in eu resumed.", tasks([FROZEN], [TASK]), tasks([FROZEN], [FROZEN]), same],
  someRanOn: ["The tasks of 1 allocation in eu kept running.", tasks([TASK, OTHER], [TASK]), tasks([TASK], [])],
  unattended: [
    "The tasks of 1 allocation in eu kept running without their node agent. Use `crash` or `freeze` to affect tasks too.",
    tasks([TASK], [ORPHAN]),
    same,
    tasks([TASK], []),
  ],
  started: [
    "The tasks of 1 allocation in eu started.",
    tasks([TASK], [TASK, OTHER]),
    replaced,
    tasks([FROZEN], [TASK]),
  ],
  composeHit: [
    "The Compose container db-1 is frozen.",
    { operation: { kind: "freeze", target: "eu" }, containers: ["cache", COMPOSE_DB] },
    { operation: { kind: "freeze", target: "eu" }, containers: ["my-compose-db-1"] },
  ],
  containersHit: [
    "The joined containers cache and db are down.",
    { operation: { kind: "crash", target: "eu" }, containers: ["cache", "db", COMPOSE_DB] },
    { operation: { kind: "crash", target: "eu" } },
  ],
  composeRestored: [
    "The Compose container db-1 is running again.",
    { restoredContainers: [COMPOSE_DB] },
    { restoredContainers: ["db"] },
  ],
  containersRestored: [
    "The joined container db is running again.",
    { restoredContainers: ["db"] },
    { restoredContainers: [COMPOSE_DB] },
  ],
  failover: [
    'Job "web" has failover enabled, so allocations may move after this report.',
    { failoverJobs: ["web"] },
    {},
  ],
};

const said = (name: string, facts: Case): string[] =>
  sentencesOf({ ...QUIET, ...facts }).flatMap((it) => (it.name === name ? [it.text] : []));

test("a report begins with what changed, and describes tasks and containers before Steppe's own state", () => {
  const sentences = sentencesOf({ ...QUIET, ...same, ...confirmed, ...paused, restoredContainers: ["db"] });
  const names = ["healed", "containersRestored", "schedulingPaused", "allRanOn", "uninterrupted", "nothingLost"];
  expect(sentences.map(({ name }) => name)).toEqual(names);
});

test("the brief report gives the undisturbed regions one line, but still names a new leader", () => {
  const effects = [
    { ...HEALTHY, region: "us", leader: "us/server-2", formerLeader: "us/server-1" },
    { ...HEALTHY, scheduling: { ...SCHEDULING, longestPauseMs: 2_500 } },
    { ...HEALTHY, region: "ap" },
  ];
  expect(describeBriefly({ ...QUIET, ...confirmed, effects, operation: { kind: "cut", target: "eu" } })).toEqual([
    "Cut eu off from all others.",
    "Tasks are not affected: `cut` acts only on Steppe's own connections. Use `partition` to include them.",
    "The leader of us is now us/server-2 (was us/server-1).",
    "eu could not schedule for 2.5 s.",
    "eu accepted writes throughout.",
    "us and ap kept accepting writes and scheduling.",
    "No write to Steppe's own state was lost (2 checked, including the reports' test writes).",
  ]);
});

test("the brief report claims nothing about scheduling that was not observed, and keeps a loss", () => {
  expect(describeBriefly({ ...QUIET, ...unobserved, ...lost }).slice(1)).toEqual([
    "Lost: 1 of 2 acknowledged writes.",
    'eu lost 1 write (job "web").',
    "eu accepted writes throughout.",
  ]);
});

test("the brief report names an undone fault in its first line, and says only why a server is silent", () => {
  expect(describeBriefly({ ...QUIET, ...undone, ...silent })).toEqual([
    "Undid fault 3: kill eu/server-2.",
    "eu/server-2 is running, but its test writes failed or got no response.",
    "eu kept accepting writes and scheduling.",
  ]);
});

test("every sentence has test cases", () => {
  expect(Object.keys(CASES)).toEqual(SENTENCES);
});

test.each(Object.entries(CASES))("the sentence %s is printed only when true", (name, [text, isTrue, ...others]) => {
  expect(said(name, isTrue)).toEqual([text]);
  for (const facts of others) expect(said(name, facts)).toEqual([]);
});

test("a service that `stop` names as the user wrote it is reported as stopped", () => {
  expect(said("composeHit", { operation: { kind: "stop", target: "db" }, containers: [COMPOSE_DB] })).toEqual([
    "The Compose container db-1 is stopped.",
  ]);
});

test.each<[string[], Case]>([
  [[], confirmed],
  [['eu lost 1 write (job "web").'], lost],
  [["eu lost 2 writes (test writes)."], write({ kind: "probe", count: 5, rolledBack: 2, verdict: "confirmed" })],
  [['eu is unavailable, so 1 write (job "web") could not be checked.'], unchecked],
  [['Could not determine whether eu still has 1 write (job "web").'], write({})],
  [['Queued for eu, and not yet confirmed as applied: 1 write (job "web").'], queued],
])("the findings are exactly %j", (texts, facts) => {
  expect(said("finding", facts)).toEqual(texts);
});

test("a failed assertion keeps the wording of 0.2.0 and 0.3.0, which users' tests match", () => {
  const counts = { acknowledged: 6, confirmed: 0, lost: 1, doubled: 2, unchecked: 3 };
  expect(describeFailure({ ...counts, regions: [], findings: [] }).split("\n")).toEqual([
    "Lost: 1 of 6 acknowledged writes. Doubled: 2 of 6 acknowledged writes. Unchecked: 3 of 6 acknowledged writes; 0 confirmed.",
    "Lost: 1 of 6 acknowledged writes to Steppe's own state.",
    "Doubled: 2 of 6 acknowledged writes to Steppe's own state.",
    "Unchecked: 3 of 6 acknowledged writes to Steppe's own state; 0 confirmed.",
  ]);
});
