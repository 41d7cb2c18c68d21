// The simulated operator's job commands. Each sends a real client's requests to one region, and records its intended
// effect in the model of what each region should run (`model.ts`).
import {
  DeploymentPromoteRequest,
  DeploymentWriteRequest,
  type Job,
  JobDeregisterRequest,
  JobEvaluateRequest,
  JobRevertRequest,
  JobScaleRequest,
} from "@steppe/proto";
import { demandsOf, MISFITS } from "../workload/misfits.ts";
import { FLAWS } from "../world/task-node.ts";
import { JOB_ID, revisionOf, type Spec, specOf, TASK_CPU } from "./job.ts";
import { countsOf, type Effect } from "./model.ts";
import type { Session } from "./operator.ts";

type JobCommand = (at: Session) => Promise<void>;

export const JOB_COMMANDS = {
  update: (at) => runFile(at, { revision: at.nextRevision(), flaw: "" }),
  "bad update": (at) => runFile(at, { revision: at.nextRevision(), flaw: at.random.pick(FLAWS) }),
  "unplaceable update": (at) => runFile(at, { revision: at.nextRevision(), flaw: at.random.pick(MISFITS) }),
  "change failback": (at) => runFile(at, { failbackMs: at.asked.spec.failbackMs + 1000 }),

  "rename a group": (at) => rename(at, ""),
  "rename a group in a bad update": (at) => rename(at, at.random.pick(FLAWS)),

  "add or remove a group"(at) {
    const [main = JOB_ID, side] = at.asked.spec.groups;
    return runFile(at, { revision: at.nextRevision(), flaw: "", groups: side ? [main] : [main, "side"] });
  },

  "add or drop a region"(at) {
    const name = at.random.pick(at.others.filter((it) => it !== at.scenario.standby));
    const { [name]: count, ...rest } = at.asked.spec.counts;
    const counts = count === undefined || Object.keys(rest).length < 2 ? { ...rest, [name]: count ?? 2 } : rest;
    return runFile(at, { counts });
  },

  "move counts": (at) => runFile(at, { counts: moved(at.asked.spec) }),
  "move counts and update": (at) =>
    runFile(at, { counts: moved(at.asked.spec), revision: at.nextRevision(), flaw: "" }),

  "update with PreserveCounts"(at) {
    const spec: Spec = { ...at.asked.spec, revision: at.nextRevision(), flaw: "" };
    return at.ask(keepCounts(at, spec), () => at.register({ Job: at.jobOf(spec), PreserveCounts: true }));
  },

  "GET and PUT": async (at) => putBack(at, (await at.versions())[0]),

  async "GET, edit and PUT"(at) {
    const [job] = await at.versions();
    const Env = { REVISION: String(at.nextRevision()), FLAW: "" };
    const { Constraints, Resources } = demandsOf("", TASK_CPU);
    for (const task of job?.TaskGroups.flatMap(({ Tasks }) => Tasks) ?? [])
      Object.assign(task, { Env, Constraints, Resources: { ...task.Resources, ...Resources } });
    await putBack(at, job);
  },

  stop: (at) => stop(at, false),
  "stop -global": (at) => stop(at, true),
  purge: (at) => stop(at, false, true),
  "purge -global": (at) => stop(at, true, true),

  /** Steppe's CLI registers the stopped version again; Nomad's CLI registers the last version that ran. */
  async start(at) {
    const versions = await at.versions();
    const job = at.random.pick([versions[0], versions.find(({ Stop }) => !Stop)]);
    if (versions[0]?.Stop && job !== undefined) await putBack(at, { ...job, Stop: false });
  },

  scale(at) {
    const counts = [1, 2, 3].filter((it) => it !== at.model.countOf(at.asked, at.region.name));
    const Count = at.random.pick(counts);
    return at.ask(
      (before) => ({ ...before, scaled: Count }),
      () =>
        at.write(
          "jobs",
          "scale",
          JobScaleRequest.create({ JobID: JOB_ID, Target: { Group: at.asked.spec.groups[0] ?? "" }, Count }),
        ),
    );
  },

  revert: (at) => revert(at, false),
  "revert -global": (at) => revert(at, true),
  promote: (at) => promote(at, false),
  "promote -global": (at) => promote(at, true),
  evaluate: async (at) => void (await at.write("jobs", "evaluate", JobEvaluateRequest.create({ JobID: JOB_ID }))),

  async "fail the deployment"(at) {
    await at.write("deployments", "fail", DeploymentWriteRequest.create({ DeploymentID: at.deploymentId }));
  },
} satisfies Record<string, JobCommand>;

/** Registers the edited job file, which overrides any local stop, scaling or revert. */
function runFile(at: Session, edit: Partial<Spec>): Promise<void> {
  const spec = { ...at.asked.spec, ...edit };
  return at.ask(
    () => ({ spec }),
    () => at.register({ Job: at.jobOf(spec) }),
  );
}

function moved({ counts }: Spec): Spec["counts"] {
  return Object.fromEntries(Object.keys(counts).map((name, n) => [name, Object.values(counts).at(n - 1) ?? 0]));
}

function rename(at: Session, flaw: Spec["flaw"]): Promise<void> {
  const revision = at.nextRevision();
  return runFile(at, { revision, flaw, groups: at.asked.spec.groups.with(0, `${JOB_ID}${revision}`) });
}

/** Registers a job that was read from the region. */
async function putBack(at: Session, job: Job | undefined): Promise<void> {
  if (job !== undefined && !job.Stop) await at.ask(keepCounts(at, specOf(job)), () => at.register({ Job: job }));
}

/**
 * The expected effect of a command that gives every region `spec` but keeps the region's count. The checks accept the
 * count that a region chooses (`isCountOpen`) if the region has purged the job, if it and the region that gets the
 * command have different last global writes (registrations or stops for all regions), if `spec` gives it another count,
 * and after a revert or a group's rename.
 */
function keepCounts({ asked }: Session, spec: Spec): Effect {
  return ({ write, scaled, scaledSide, isPurged = false, spec: { counts, groups } }, region) => ({
    spec,
    scaled,
    scaledSide,
    isCountOpen:
      isPurged ||
      write !== asked.write ||
      counts[region] !== spec.counts[region] ||
      asked.revertedFrom !== undefined ||
      groups[0] !== spec.groups[0],
  });
}

/** Reverts to the newest earlier version whose task works. Only a revert without `Global` restores its count too. */
async function revert(at: Session, Global: boolean): Promise<void> {
  const { revision } = at.asked.spec;
  const job = (await at.versions()).find((it) => !it.Stop && revisionOf(it) < revision && specOf(it).flaw === "");
  if (job === undefined) return;
  const locally: Effect = () => ({ spec: specOf(job), ...countsOf(job), revertedFrom: revision });
  const request = JobRevertRequest.create({ JobID: JOB_ID, JobVersion: job.Version, Global });
  await at.ask(Global ? keepCounts(at, specOf(job)) : locally, () => at.write("jobs", "revert", request));
}

async function promote(at: Session, Global: boolean): Promise<void> {
  await at.write(
    "deployments",
    "promote",
    DeploymentPromoteRequest.create({ DeploymentID: at.deploymentId, All: true, Global }),
  );
}

function stop(at: Session, Global: boolean, Purge = false): Promise<void> {
  const Regions = Global ? [...at.others] : [];
  return at.ask(
    (before) => ({
      ...before,
      isStopped: true,
      revertedFrom: Purge ? undefined : before.revertedFrom,
      isPurged: Purge || before.isPurged === true,
      isStoppedGlobally: Global || before.isStoppedGlobally === true,
    }),
    () => at.write("jobs", "deregister", JobDeregisterRequest.create({ JobID: JOB_ID, Global, Purge, Regions })),
  );
}
