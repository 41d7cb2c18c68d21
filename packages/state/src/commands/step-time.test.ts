import { DAY, HOUR, MINUTE, SECOND } from "@steppe/model";
import {
  ClaimLease,
  Entry,
  Evaluation,
  Job,
  LaunchPeriodic,
  LockVariable,
  RegisterJob,
  StepTime,
  UpsertEvaluations,
} from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { apply } from "../apply.ts";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import { Ledger } from "../testing/ledger.ts";
import { termPassed } from "./lease.ts";
import { eraOf } from "./step-time.ts";

const YEAR = 365 * DAY;
const NOTHING = { $case: "Barrier", value: { Keys: undefined } } as const;

function step(ledger: Ledger, fields: Partial<StepTime>) {
  const outcome = ledger.run({ $case: "StepTime", value: StepTime.create({ Era: eraOf(ledger.state), ...fields }) });
  ledger.now = ledger.state.time;
  return outcome;
}

/** A region that has its own time. */
function region(): Ledger {
  const ledger = new Ledger();
  step(ledger, {});
  return ledger;
}

function lead(ledger: Ledger): number {
  return ledger.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: HOUR, DigestIndex: 1e6 }) })
    .Term;
}

/** Returns a function that gives the time that the lock has left. */
function lock(ledger: Ledger, Path: string, TTL: number): () => number {
  const Variable = { Namespace: "default", Path, Lock: { ID: ledger.id(), TTL } };
  ledger.run({ $case: "LockVariable", value: LockVariable.create({ Variable, Operation: "acquire" }) });
  return () => (ledger.state.variables.get("default", Path)?.Lock?.Expires ?? Number.NaN) - ledger.state.time;
}

describe.each([3 * HOUR, -3 * HOUR, YEAR, -YEAR])("a step of %d ns", (Offset) => {
  test("keeps a request ID for the rest of its ten minutes, and no longer", () => {
    const ledger = region();
    const { Index } = ledger.run(NOTHING, "once");

    step(ledger, { Offset });
    ledger.now += 9 * MINUTE;
    ledger.run(NOTHING);
    expect(ledger.run(NOTHING, "once").Index).toBe(Index);

    ledger.now += 2 * MINUTE;
    ledger.run(NOTHING);
    expect(ledger.state.outcomeOf("once")).toBeUndefined();
  });

  test("keeps what is left of a lock and of a delayed evaluation, and ends the leader's term", () => {
    const ledger = region();
    const Term = lead(ledger);
    const left = lock(ledger, "lock", 10 * SECOND);
    const delayed = Evaluation.create({ ID: ledger.id(), Status: "pending", WaitUntil: ledger.now + MINUTE });
    ledger.run({ $case: "UpsertEvaluations", value: UpsertEvaluations.create({ Evaluations: [delayed], Term }) });
    ledger.now += 4 * SECOND;

    step(ledger, { Offset });

    expect(left()).toBe(6 * SECOND);
    expect(ledger.state.evaluations.get(delayed.ID)?.WaitUntil).toBe(ledger.now + 56 * SECOND);
    expect(termPassed(ledger.state, Term)).toBe(true);
  });
});

test("downtime counts against deadlines, but forgets no request ID", () => {
  const ledger = region();
  const left = lock(ledger, "lock", 10 * SECOND);
  const { Index } = ledger.run(NOTHING, "once");

  step(ledger, { DownUntil: ledger.now + YEAR });

  expect(left()).toBe(10 * SECOND - YEAR);
  expect(ledger.run(NOTHING, "once").Index).toBe(Index);
});

test("the first step keeps the deadlines that were right, and restarts those of the wrong time", () => {
  const ledger = new Ledger();
  const right = lock(ledger, "right", HOUR);
  ledger.now += YEAR + MINUTE;
  const wrong = lock(ledger, "wrong", 10 * SECOND);

  step(ledger, { Offset: -YEAR });

  expect([right(), wrong()]).toEqual([59 * MINUTE, 10 * SECOND]);
});

test("of two servers' steps only the first takes effect, and an entry from before it does not bring the old time back", () => {
  const ledger = region();
  const { state, now } = ledger;
  const Era = eraOf(state);
  step(ledger, { Offset: -YEAR });

  expect(step(ledger, { Era, Offset: -YEAR }).Refusal).toBeDefined();
  const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(state)]));
  apply(restored, state.index + 1, Entry.create({ Time: now, Era }));

  expect(restored.time).toBe(now - YEAR);
});

test("after a step back a periodic job launches again, but not a time that it has launched", () => {
  const ledger = region();
  const Periodic = { Enabled: true, SpecType: "cron", Spec: "0 * * * *" };
  const job = Job.create({ Namespace: "default", ID: "cron", Type: "batch", Periodic });
  ledger.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: job }) });
  const start = ledger.now;
  const launch = (hours: number, Term: number) => {
    const value = LaunchPeriodic.create({
      Namespace: "default",
      JobID: "cron",
      LaunchTime: start + hours * HOUR,
      Term,
    });
    return ledger.run({ $case: "LaunchPeriodic", value }).JobID !== "";
  };
  step(ledger, { Offset: 2 * HOUR });
  expect(launch(2, lead(ledger))).toBe(true);

  step(ledger, { Offset: -2 * HOUR });

  const Term = lead(ledger);
  expect([1, 2, 3].map((hours) => launch(hours, Term))).toEqual([true, false, true]);
});
