import { type Job, JobSummary } from "@steppe/proto";
import { jobKey } from "./changes.ts";
import { nextVersion } from "./commands/register-job.ts";
import type { JobView, StateView } from "./view.ts";

/**
 * A view of the state as if `job` had just been registered, for a dry run of the scheduler. Only `jobs.get` shows the
 * job; `jobs.byKey` and all other tables are the state's own, so nothing is copied. They change with the next entry, so
 * use the view at once and discard it.
 */
export function withJob(view: StateView, job: Job): StateView {
  const existing = view.jobs.get(job.Namespace, job.ID);
  const planned = new PlannedJob(nextVersion(job, existing?.job, view.index + 1, view.time, view.logVersion), existing);
  const { jobs } = view;
  return {
    index: view.index,
    time: view.time,
    timeStep: view.timeStep,
    logVersion: view.logVersion,
    lease: view.lease,
    indexes: view.indexes,
    evaluations: view.evaluations,
    allocations: view.allocations,
    nodes: view.nodes,
    purgedNodes: view.purgedNodes,
    services: view.services,
    deployments: view.deployments,
    schedulerConfiguration: view.schedulerConfiguration,
    autopilotConfiguration: view.autopilotConfiguration,
    namespaces: view.namespaces,
    nodePools: view.nodePools,
    acl: view.acl,
    rootKeys: view.rootKeys,
    variables: view.variables,
    owed: view.owed,
    registrations: view.registrations,
    regions: view.regions,
    failovers: view.failovers,
    votes: view.votes,
    singletons: view.singletons,
    queuedWrites: view.queuedWrites,
    jobs: {
      byKey: jobs.byKey,
      indexed: jobs.indexed,
      system: jobs.system,
      periodic: jobs.periodic,
      multiregion: jobs.multiregion,
      get: (namespace, id) => (jobKey(namespace, id) === planned.key ? planned : jobs.get(namespace, id)),
    },
  };
}

/** Overlays an unregistered version on the stored job, if there is one. */
class PlannedJob implements JobView {
  readonly job: Job;
  readonly versions: readonly Job[];
  readonly allocations: JobView["allocations"];
  readonly names: JobView["names"];
  readonly children: JobView["children"];
  readonly summary: JobView["summary"];
  readonly submissions: JobView["submissions"];
  readonly scalingEvents: JobView["scalingEvents"];
  readonly scalingIndex: number;
  readonly allocationsIndex: number;
  readonly lastLaunch: number;
  readonly liveAllocations: number;
  /** A dry run belongs to no multiregion rollout, so it does not wait for other regions. */
  readonly rollout: number = 0;
  readonly rolloutVersion: number = 0;

  constructor(job: Job, existing: JobView | undefined) {
    this.job = job;
    this.versions = existing?.job === job ? existing.versions : [...(existing?.versions ?? []), job];
    this.allocations = existing?.allocations ?? new Set();
    this.names = existing?.names ?? new Map();
    this.children = existing?.children ?? new Set();
    this.summary = existing?.summary ?? JobSummary.create({ JobID: job.ID, Namespace: job.Namespace });
    this.submissions = existing?.submissions ?? [];
    this.scalingEvents = existing?.scalingEvents ?? new Map();
    this.scalingIndex = existing?.scalingIndex ?? 0;
    this.allocationsIndex = existing?.allocationsIndex ?? 0;
    this.lastLaunch = existing?.lastLaunch ?? 0;
    this.liveAllocations = existing?.liveAllocations ?? 0;
  }

  get key(): string {
    return jobKey(this.job.Namespace, this.job.ID);
  }

  version(version: number): Job | undefined {
    return this.versions.findLast(({ Version }) => Version === version);
  }
}
