// Wrappers that add metrics to a worker, so that the worker itself contains no metrics code.

import type { Clock } from "@steppe/model";
import { type Bus, byLabel, type Meter, type Propose, timed } from "@steppe/server";
import type { WorkerDeps } from "./deps.ts";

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
