// Mutants (deliberate bugs that the simulator must catch) that misjudge health, reachability or the submitted job, or
// that break the rules for partial outages.
import { planJob } from "@steppe/federation";
import { SteppeError } from "@steppe/model";
import type { RolloutProgress } from "@steppe/proto";
import type { Implementations, RegionServices } from "@steppe/rpc";
import { withJobs } from "./services.ts";

type Decide = typeof planJob;
type Report = RegionServices["federation"]["report"];

function withReport(real: Implementations, change: (report: Report) => Report): Implementations {
  if (real.region === undefined) return real;
  const { federation } = real.region;
  return { ...real, region: { ...real.region, federation: { ...federation, report: change(federation.report) } } };
}

export function reportRunningAsHealthy(real: Implementations): Implementations {
  return withReport(real, (report) => async (request, call) => {
    const { Jobs, ...rest } = await report(request, call);
    const boasted = Jobs.map((job) => ({
      ...job,
      Groups: job.Groups.map((it) => ({ ...it, Healthy: it.Running, Current: it.Running })),
    }));
    return { ...rest, Jobs: boasted };
  });
}

export function showRunningAsHealthy(real: Implementations): Implementations {
  return withJobs(real, (jobs) => ({
    async regions(request, call) {
      const { Job, Meta } = await jobs.regions(request, call);
      return { Meta, Job: Job && { ...Job, Regions: Job.Regions.map((it) => ({ ...it, Healthy: it.Running })) } };
    },
  }));
}

export function relayNothing(real: Implementations): Implementations {
  return withReport(real, (report) => async (request, call) => {
    if (request.RelayTo) throw new SteppeError("no-path-to-region", "No path to region");
    return await report(request, call);
  });
}

/**
 * Makes Steppe mistake one region's form of a job for the job as submitted. Clears the indexes and the submit time,
 * which alone distinguish a job read from the API from a job file.
 */
export function takeRegionalForSubmitted(real: Implementations): Implementations {
  return withJobs(real, (jobs) => ({
    register: ({ Job, ...rest }, call) =>
      jobs.register({ ...rest, Job: Job && { ...Job, CreateIndex: 0, JobModifyIndex: 0, SubmitTime: 0 } }, call),
  }));
}

/**
 * Hides that a remote region lacks healthy instances. So a region that cannot run its share of a lost region's
 * instances keeps that share.
 */
export const keepShare: Decide = (view, given) => {
  const peers = new Map(
    [...view.peers].map(([name, peer]) => {
      const job: typeof peer.job = (key) => {
        const there = peer.job(key);
        return there && { ...there, shortfall: () => 0 };
      };
      const methods = { job, progress: peer.progress.bind(peer) };
      return [
        name,
        new Proxy(peer, { get: (real, key) => Reflect.get(Object.hasOwn(methods, key) ? methods : real, key) }),
      ];
    }),
  );
  return planJob({ ...view, peers }, given);
};

/**
 * Each region believes its own instances to be healthy, and so starts more instances of a bad version to take over for
 * the other regions.
 */
export const multiplyBadVersion: Decide = (view, given) => {
  const { report } = given.here;
  const Groups = report.Groups.map((it) => ({ ...it, Healthy: it.Wanted }));
  return planJob(view, { ...given, here: { ...given.here, report: { ...report, Groups } } });
};

export function reportProgressAs(claim: Partial<RolloutProgress>): (real: Implementations) => Implementations {
  return (real) =>
    withReport(real, (report) => async (request, call) => {
      const { Progress, ...rest } = await report(request, call);
      return { ...rest, Progress: Progress.map((it) => ({ ...it, ...claim })) };
    });
}

export function rememberLookups(real: Implementations): Implementations {
  if (real.region === undefined) return real;
  const { services } = real.region;
  let first: ReturnType<typeof services.nearest> | undefined;
  const nearest: typeof services.nearest = (request, call) => (first ??= services.nearest(request, call));
  return { ...real, region: { ...real.region, services: { ...services, nearest } } };
}

export function registerTwice(real: Implementations): Implementations {
  return withJobs(real, (jobs) => ({
    async register(request, call) {
      const { Job, Write } = structuredClone(request);
      await jobs.register(
        { ...request, Job: Job && { ...Job, Priority: 1 }, Write: Write && { ...Write, RequestID: "" } },
        call,
      );
      return await jobs.register(request, call);
    },
  }));
}

/** Makes a changed failover setting count as a change of the tasks, so that it wrongly restarts them. */
export function restartForSettings(real: Implementations): Implementations {
  return withJobs(real, (jobs) => ({
    register: ({ Job, ...rest }, call) =>
      jobs.register({ ...rest, Job: Job && { ...Job, Meta: { ...Job.Meta, all: JSON.stringify(Job.Meta) } } }, call),
  }));
}
