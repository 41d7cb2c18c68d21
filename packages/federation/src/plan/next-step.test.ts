import { DEPLOYMENT_DESCRIPTIONS } from "@steppe/model";
import { Deployment, RolloutProgress } from "@steppe/proto";
import { expect, test } from "vitest";
import { cautionOf, nextStep, type Situation } from "./next-step.ts";
import type { Cover, OtherRegion } from "./other-region.ts";
import { phaseOf } from "./turns.ts";

const SUBMITTED = 100e9;

const heard = (name: string, Status: string, Idle = false): OtherRegion & { kind: "current" } => ({
  kind: "current",
  name,
  membership: "known",
  phase: phaseOf(Status),
  last: RolloutProgress.create({
    Rollout: 1,
    Status,
    Idle,
    Placed: Status === "running",
    Proved: !Idle && ["blocked", "successful", "none"].includes(Status),
  }),
  cover: undefined,
});
const gone = (peer: OtherRegion, Since = 0): OtherRegion => ({
  ...peer,
  kind: "unresponsive",
  phase: "away",
  rejection: undefined,
  mayBeRunning: false,
  isAwaited: false,
  unreachableSince: Since,
});
const inTurn = gone(heard("us", "running"));
const unseen = (lostAt: number): OtherRegion => ({ ...gone(inTurn, lostAt), last: undefined });
const situation = (given: Partial<Situation>): Situation => ({
  deployment: Deployment.create({ Status: "pending" }),
  strategy: { MaxParallel: 1, OnFailure: "" },
  origin: "eu",
  submitTime: SUBMITTED,
  progress: RolloutProgress.create({ Proved: false }),
  holds: [],
  isOutdated: false,
  isCovered: false,
  isOrderNew: false,
  needsProof: true,
  ownVetoes: [],
  awaitsLease: false,
  lacksNodes: false,
  before: [],
  after: [],
  ...given,
});

test.each<[string, Partial<Situation>, string[]]>([
  ["during its turn", { before: [inTurn] }, ["us"]],
  ["in its turn, though the job names it later", { after: [inTurn] }, ["us"]],
  ["before its turn", { before: [heard("ap", "running"), gone(heard("us", "pending"))] }, []],
  ["after it proved the version", { before: [gone(heard("us", "blocked"))] }, []],
  ["after an earlier region proved it", { before: [gone(heard("ap", "blocked")), inTurn] }, []],
  ["after a later region proved it", { before: [inTurn], after: [heard("ap", "successful")] }, []],
  ["behind a region with count 0", { before: [gone(heard("ap", "none", true)), inTurn] }, ["us"]],
  ["behind a standby, which proves nothing", { before: [heard("ap", "blocked", true), inTurn] }, ["us"]],
  ["before the registration", { before: [unseen(SUBMITTED - 5e9)] }, []],
  ["after the registration, unseen by a new leader", { before: [unseen(SUBMITTED + 5e9)] }, ["us"]],
  ["right after it took the registration", { before: [unseen(SUBMITTED)], origin: "us" }, ["us"]],
  ["and removed", { before: [{ ...inTurn, membership: "removed" }] }, []],
])("only an unproved turn in progress holds the rollout: region lost %s", (_, given, holders) => {
  expect(cautionOf(situation(given)).holders.map(({ Region }) => Region)).toEqual(holders);
});

test("a hold survives a leader change regardless of its description, and ends when the region responds", () => {
  const holds = [{ Region: "us", Reason: "lost" }];
  const description = expect.stringContaining('region "us" was lost during its turn');
  expect(nextStep(situation({ before: [inTurn] }))).toMatchObject({ status: "pending", description, holds });
  expect(nextStep(situation({ holds, before: [unseen(0)] }))).toMatchObject({ status: "pending", holds });
  expect(nextStep(situation({ before: [unseen(0)] }))).toMatchObject({ status: "running" });
  expect(nextStep(situation({ holds, before: [heard("us", "running")] }))).toMatchObject({
    description: DEPLOYMENT_DESCRIPTIONS.pendingForPeer,
    holds: [],
  });
});

test("a region that was drained during its turn keeps the turn when it is then lost", () => {
  const last = RolloutProgress.create({ Status: "blocked", Idle: true, Placed: true, Proved: false });
  const drained = { ...heard("us", "blocked"), last, cover: "draining" } as const;
  const holds = [{ Region: "us", Reason: "drained" }];
  expect(nextStep(situation({ after: [drained] }))).toMatchObject({ status: "pending", holds });
  const held = { status: "pending", holds: [{ Region: "us", Reason: "lost" }] };
  expect(nextStep(situation({ holds, before: [gone(drained)] }))).toMatchObject(held);
  expect(nextStep(situation({ holds: held.holds, before: [gone(drained)] }))).toMatchObject(held);
});

test("after the turn order changes, only an unproved version with max_parallel waits", () => {
  const step = (given: Partial<Situation>) => nextStep(situation({ isOrderNew: true, ...given }));
  expect(step({})).toMatchObject({ status: "pending", holds: [] });
  expect(step({ before: [heard("us", "blocked")] })).toMatchObject({ status: "running" });
  expect(step({ strategy: undefined })).toMatchObject({ status: "running" });
});

test("a region in which no node responds begins its turn only with a proved version", () => {
  const description = expect.stringContaining("no node of this region responds");
  expect(nextStep(situation({ lacksNodes: true }))).toMatchObject({ status: "pending", description });
  const before = [heard("us", "blocked")];
  expect(nextStep(situation({ lacksNodes: true, before }))).toMatchObject({ status: "running" });
});

test("a deployment that has placed nothing goes back to waiting, unless an operator has started it", () => {
  const deployment = Deployment.create({ Status: "running" });
  const last = RolloutProgress.create({ Status: "cancelled", Reverted: true, Proved: false });
  const after = [{ ...heard("us", "cancelled"), last }];
  const holds = [{ Region: "us", Reason: "reverted" }];
  expect(nextStep(situation({ deployment, after }))).toMatchObject({ status: "pending", holds });
  expect(nextStep(situation({ deployment, after, holds }))).toEqual({ kind: "wait" });
  const progress = RolloutProgress.create({ Placed: true });
  expect(nextStep(situation({ deployment, after, progress }))).toEqual({ kind: "wait" });
});

test("a region that had nothing to run takes another turn once it runs the previous version", () => {
  const deployment = Deployment.create({ Status: "blocked" });
  const after = [heard("us", "blocked", true)];
  expect(nextStep(situation({ deployment, after, isOutdated: true }))).toMatchObject({ status: "pending" });
  expect(nextStep(situation({ deployment, after, needsProof: false }))).toMatchObject({ status: "unblocking" });
});

test("the first region does not start before it knows the progress of the others", () => {
  const awaited = {
    ...heard("us", "pending"),
    last: undefined,
    kind: "unreported",
    phase: "waiting",
    rejection: undefined,
  } as const;
  expect(nextStep(situation({ after: [awaited] }))).toMatchObject({ status: "pending" });
  expect(nextStep(situation({ after: [heard("us", "pending")] }))).toMatchObject({ status: "running" });
});

test("a lost region keeps only its own slot of max_parallel", () => {
  const strategy = { MaxParallel: 2, OnFailure: "" };
  expect(nextStep(situation({ strategy, before: [inTurn] }))).toMatchObject({ status: "running" });
});

test.each([
  ["is lost", inTurn, "blocked"],
  ["gave the version up", heard("us", "cancelled"), "blocked"],
  ["proved the version", heard("us", "blocked"), "unblocking"],
  ["runs nothing either", heard("us", "blocked", true), "blocked"],
])("a standby finishes only once the version is proved: the other region %s", (_, peer, status) => {
  const deployment = Deployment.create({ Status: "blocked", TaskGroups: { web: {} } });
  expect(nextStep(situation({ deployment, after: [peer] }))).toMatchObject({ status });
});

const covered = (cover: Cover, Status: string) => ({ ...heard("us", Status), cover });

test.each<[string, OtherRegion[], string | undefined]>([
  ["without nodes is skipped", [covered("no-nodes", "pending")], "running"],
  ["that lost its nodes in its turn holds the rollout", [covered("no-nodes", "running")], "pending"],
  ["that is short in its turn is waited for", [covered("unhealthy", "running")], "pending"],
  [
    "is not waited for once the version is proved",
    [heard("ap", "blocked"), covered("unhealthy", "running")],
    "running",
  ],
])("a covered region %s", (_, before, status) => {
  expect(nextStep(situation({ before }))).toMatchObject({ status });
});

test("a standby's second turn waits for a covered region, unless that region has no nodes", () => {
  const standby = { deployment: Deployment.create({ Status: "blocked" }), isOutdated: true };
  const stepBefore = (region: OtherRegion) => nextStep(situation({ ...standby, after: [region] }));
  expect(stepBefore(covered("unhealthy", "pending"))).toMatchObject({ status: "blocked" });
  expect(stepBefore(covered("no-nodes", "pending"))).toMatchObject({ status: "pending" });
});

test("a deployment says why it skipped a covered region", () => {
  const deployment = Deployment.create({ Status: "unblocking" });
  expect(nextStep(situation({ deployment, after: [covered("no-nodes", "pending")] }))).toMatchObject({
    description: expect.stringContaining('region "us" has no nodes, and was skipped'),
  });
});

test("a version that another region has replaced starts only if it was proved", () => {
  const ahead = (Status: string): OtherRegion => ({ ...heard("us", Status), phase: "over", kind: "ahead" });
  expect(nextStep(situation({ before: [ahead("running")] }))).toMatchObject({
    status: "pending",
    description: expect.stringContaining('region "us" has a later version'),
  });
  expect(nextStep(situation({ before: [ahead("blocked")] }))).toMatchObject({ status: "running" });
});

test("an unproved version is held if a region stopped the job during its turn", () => {
  const idle = heard("us", "cancelled");
  const stopped = { ...idle, last: RolloutProgress.create({ ...idle.last, Placed: true }) };
  expect(nextStep(situation({ before: [stopped] }))).toMatchObject({
    status: "pending",
    description: expect.stringContaining('region "us" has stopped it'),
  });
  expect(nextStep(situation({ before: [idle] }))).toMatchObject({ status: "running" });
  expect(nextStep(situation({ before: [heard("ap", "blocked"), stopped] }))).toMatchObject({ status: "running" });
});

test("a region that is covered after its turn does not fail with a region that came later", () => {
  const given = situation({
    deployment: Deployment.create({ Status: "blocked" }),
    progress: RolloutProgress.create({ Placed: true, Proved: true }),
    before: [heard("eu", "failed")],
  });
  expect(nextStep({ ...given, isCovered: true })).toMatchObject({ status: "blocked" });
  expect(nextStep(given).kind).toBe("fail");
});
