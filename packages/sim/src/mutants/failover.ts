// Broken plans: the real one, given false inputs or with its result changed.
import { planJob } from "@steppe/federation";

type Decide = typeof planJob;

export const needNoMajority: Decide = (view, job) => planJob({ ...view, majority: 1 }, job);

/** Without a memory of its covers, a region ends each as soon as the lost region answers. */
export const failBackAtOnce: Decide = (view, job) => planJob(view, { ...job, decided: { ...job.decided, Covers: [] } });

export const neverFailBack: Decide = (view, job) =>
  planJob(view, { ...job, failover: job.failover && { ...job.failover, failbackMs: Infinity } });

export const takeOverNothing: Decide = (view, job) => {
  const plan = planJob(view, job);
  return { ...plan, counts: { ...plan.counts, Extra: [] } };
};

export const drainAtOnce: Decide = (view, job) => {
  const plan = planJob(view, job);
  if (!view.records.get(view.region)?.Draining) return plan;
  return {
    ...plan,
    counts: { ...plan.counts, Extra: job.here.report.Groups.map(({ Name, Own }) => ({ Name, Count: -Own })) },
  };
};
