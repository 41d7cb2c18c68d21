// Deliberate bugs against the promises in docs/architecture.md, the lease, garbage collection, failover and singletons.
// The checks must catch each bug.
import { test } from "vitest";
import { planOf } from "../run.ts";
import { expectCaught, type Mutant } from "../testing/expect-run.ts";
import { dropPlanCheck, ignoreFencing, keepAbandoned, loseWakeUp } from "./apply.ts";
import { needNoMajority } from "./failover.ts";
import { blankRecords, ignoreReadLeases } from "./log.ts";
import { earlyElections, failoverEpisode, leadersCutOff, racingWorkers, stubborn } from "./plans.ts";
import { acknowledgeEarly, serveStale } from "./services.ts";
import { countFromResponse, countUnconfirmed, grantByMinority, ignoreDeadline, waitForNothing } from "./singleton.ts";

const MUTANTS: [string, Mutant][] = [
  ["fencing is ignored", { parts: { apply: ignoreFencing }, caughtBy: ["lease"], plan: leadersCutOff, firstSeed: 3 }],
  [
    "plans are not checked",
    { parts: { apply: dropPlanCheck }, caughtBy: ["scheduler"], plan: racingWorkers, firstSeed: 5 },
  ],
  [
    "a write is acknowledged before it is appended",
    { parts: { serve: acknowledgeEarly }, caughtBy: ["exactly once", "linearizable", "index"], plan: planOf },
  ],
  [
    "a consistent read is stale",
    { parts: { serve: serveStale }, caughtBy: ["linearizable"], plan: planOf, firstSeed: 6 },
  ],
  [
    "a leader is trusted without read leases",
    { parts: { log: ignoreReadLeases }, caughtBy: ["linearizable"], plan: earlyElections, firstSeed: 8 },
  ],
  ["a wake-up of blocking queries is lost", { parts: { apply: loseWakeUp }, caughtBy: ["blocking"], plan: planOf }],
  [
    "a replica applies other bytes than the log's",
    { parts: { log: blankRecords }, caughtBy: ["digest", "fatal"], plan: planOf },
  ],
  [
    "a stopped allocation outlives its node",
    { parts: { apply: keepAbandoned }, caughtBy: ["ends"], plan: planOf, firstSeed: 7 },
  ],
  [
    "failover needs no majority",
    { parts: { planJob: needNoMajority }, caughtBy: ["takeover"], plan: failoverEpisode("bad link") },
  ],
  [
    "no region waits for a singleton's lease",
    { parts: { leaseRules: waitForNothing }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
  [
    "a minority grants a lease",
    { parts: { leaseRules: grantByMinority }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
  [
    "a wiped voter counts at once",
    { parts: { leaseRules: countUnconfirmed }, caughtBy: ["one holder"], plan: stubborn("wiped voter"), firstSeed: 2 },
  ],
  [
    "a node counts its lease from the response",
    { parts: { allocationLease: countFromResponse }, caughtBy: ["one holder"], plan: stubborn("late grant") },
  ],
  [
    "a node ignores its deadline",
    { parts: { allocationLease: ignoreDeadline }, caughtBy: ["one holder"], plan: stubborn("isolate") },
  ],
];

test.each(MUTANTS)("simulator: the checks notice that %s", (_, mutant) => expectCaught(mutant));
