// Wrappers that add metrics to a server's components, so that the components themselves contain no metrics code.
import type { Bus, Propose, WorkerDeps } from "@steppe/control";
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

type Schedules = Required<Pick<WorkerDeps, "schedule" | "scheduleLarge">>;

export function meteredSchedules({ schedule, scheduleLarge }: Schedules, meter: Meter, clock: Clock): Schedules {
  const schedules = byLabel((type: string) => meter.timer(`nomad.nomad.worker.invoke_scheduler.${type}`));
  return {
    schedule: (evaluation) => {
      const beganMs = clock.monotonicMs();
      try {
        return schedule(evaluation);
      } finally {
        schedules(evaluation.Type).add(clock.monotonicMs() - beganMs);
      }
    },
    scheduleLarge: (evaluation) => timed(schedules(evaluation.Type), clock, () => scheduleLarge(evaluation)),
  };
}

export function meteredPlans(given: Propose, meter: Meter, clock: Clock): Propose {
  const plans = meter.timer("nomad.nomad.worker.submit_plan");
  return (kind, options) => timed(plans, clock, () => given(kind, options));
}

/** Times a worker's requests to the broker. The time of a dequeue includes the wait for an evaluation. */
export function meteredBus(given: Pick<Bus, "request" | "publish">, meter: Meter, clock: Clock): typeof given {
  const acknowledged = meter.timer("nomad.nomad.worker.send_ack");
  const dequeued = meter.timer("nomad.nomad.worker.dequeue_eval");
  return {
    publish: (subject, payload) => given.publish(subject, payload),
    request: (subject, payload, timeoutMs, signal) => {
      const timer = subject.endsWith("ack") ? acknowledged : dequeued;
      return timed(timer, clock, () => given.request(subject, payload, timeoutMs, signal));
    },
  };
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
function byLabel<K, T>(make: (label: K) => T): (label: K) => T {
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
