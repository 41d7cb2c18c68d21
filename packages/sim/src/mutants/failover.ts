// Mutants of `planJob`. Each calls the real function with false inputs, or changes its result.
import { planJob } from "@steppe/federation";

type Decide = typeof planJob;

export const needNoMajority: Decide = (view, job) => planJob({ ...view, majority: 1 }, job);

/** A region forgets which regions it has taken over for, and so fails back as soon as the lost region responds. */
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

export const shrinkWhenAlone: Decide = (view, job) => {
  const plan = planJob(view, job);
  if ([...view.peers.values()].some(({ silentForMs = 0 }) => silentForMs < 10_000)) return plan;
  return { ...plan, counts: { Covers: [], Extra: job.here.report.Groups.map(({ Name }) => ({ Name, Count: -1 })) } };
};

export const ignoreMaxParallel: Decide = (view, job) =>
  planJob(view, { ...job, rollout: job.rollout && { ...job.rollout, strategy: undefined } });

export const rollBackAtOnce: Decide = (view, job) =>
  (job.rollout?.deployment.IsMultiregion ? planJob : ignoreMaxParallel)(view, job);

/**
 * After another region has rolled back an update that moved counts between regions, the local region does not restore
 * its earlier count, so the job's total falls.
 */
export const restoreNoCounts: Decide = (view, job) => {
  const own = new Map(job.here.report.Groups.map(({ Name, Own }) => [Name, Own]));
  const regions = job.regions.map((it) => (it.name === view.region ? { ...it, own } : it));
  return planJob(view, { ...job, regions, restored: new Map() });
};

/**
 * While a region would start the job's last good version instead of the newest, it neither fails back nor names a
 * region to hold a singleton's lease.
 */
export const awaitNewestVersion: Decide = (view, job) => {
  const plan = planJob(view, job);
  if (![...plan.versions.values()].some(({ isEarlier }) => isEarlier)) return plan;
  return { ...neverFailBack(view, job), holder: plan.holder && { ...plan.holder, order: [] } };
};
