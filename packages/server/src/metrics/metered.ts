import type { Applier, Proposer } from "@steppe/log";
import type { Clock } from "@steppe/model";
import type { Command } from "@steppe/proto";
import type { apply, Changes } from "@steppe/state";
import { type Meter, timed } from "./figures.ts";

/** Measures how long each entry takes to apply, and counts its commands by kind. */
export function meteredApply(given: typeof apply, meter: Meter, clock: Clock): typeof apply {
  const applies = meter.timer("nomad.nomad.fsm.apply");
  const commands = byLabel((kind: string) => meter.counter("steppe.commands", { kind }));
  return (state, index, entry) => {
    const beganMs = clock.monotonicMs();
    const applied = given(state, index, entry);
    applies.add(clock.monotonicMs() - beganMs);
    for (const { Kind: kind } of applied.entry.Commands) commands(kind?.$case ?? "none").add(1);
    return applied;
  };
}

/** Counts proposals, and measures the time until each proposal or barrier is applied on this replica. */
export function meteredProposer(given: Proposer, meter: Meter, clock: Clock): Proposer {
  const proposals = meter.counter("nomad.raft.apply");
  const commits = meter.timer("nomad.raft.commitTime");
  const barriers = meter.timer("nomad.raft.barrier");
  return {
    propose: (kind, options) => {
      proposals.add(1);
      return timed(commits, clock, () => given.propose(kind, options));
    },
    barrier: (signal) => timed(barriers, clock, () => given.barrier(signal)),
    latencyMs: () => given.latencyMs(),
    close: () => given.close(),
  };
}

/** Counts the log bytes and plans that this replica applies, whichever worker submitted the plans. */
export function meterPlans(applier: Applier<Changes>, meter: Meter): void {
  const written = meter.counter("steppe.log.bytes");
  applier.onApplied(({ entry, outcomes, bytes }) => {
    written.add(bytes);
    for (const [i, outcome] of outcomes.entries()) {
      const kind: Command["Kind"] = entry.Commands[i]?.Kind;
      if (kind?.$case !== "ApplyPlan") continue;
      meter.count("nomad.nomad.plan.apply");
      if (outcome.Placed > 0) meter.count("steppe.plan.placed", {}, outcome.Placed);
      if (outcome.RejectedNodes.length > 0) {
        meter.count("nomad.nomad.plan.node_rejected", {}, outcome.RejectedNodes.length);
      }
    }
  });
}

/** Returns a function that records HTTP request durations by route, method and status class. */
export function requestTimes(meter: Meter): (route: string, method: string, status: number, ms: number) => void {
  const ofRoutes = byLabel((route: string) =>
    byLabel((method: string) =>
      byLabel((hundreds: number) => meter.timer("steppe.http.request", { route, method, status: `${hundreds}xx` })),
    ),
  );
  return (route, method, status, ms) => ofRoutes(route)(method)(Math.floor(status / 100)).add(ms);
}

/** Memoizes `make` by label. The cache stays small because labels come from the code, not from requests. */
export function byLabel<K, T>(make: (label: K) => T): (label: K) => T {
  const made = new Map<K, T>();
  return (label) => {
    let it = made.get(label);
    if (it === undefined) {
      it = make(label);
      made.set(label, it);
    }
    return it;
  };
}
