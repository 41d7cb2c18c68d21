// What the operator can do to the job through one region: the requests that clients send, and what they ask for.
import {
  DeploymentPromoteRequest,
  type Job,
  JobDeregisterRequest,
  JobRevertRequest,
  JobScaleRequest,
} from "@steppe/proto";
import { FLAWS } from "../world/task-node.ts";
import { JOB_ID, revisionOf, type Spec, specOf } from "./job.ts";
import type { Effect } from "./model.ts";
import type { Session } from "./operator.ts";

type JobCommand = (at: Session) => Promise<void>;

export const JOB_COMMANDS = {
  update: (at) => runFile(at, { revision: at.nextRevision(), flaw: "" }),
  "bad update": (at) => runFile(at, { revision: at.nextRevision(), flaw: at.random.pick(FLAWS) }),
  "change failback": (at) => runFile(at, { failbackMs: at.asked.spec.failbackMs + 1000 }),

  "move counts"(at) {
    const { counts } = at.asked.spec;
    const moved = Object.keys(counts).map((name, n) => [name, Object.values(counts).at(n - 1)]);
    return runFile(at, { counts: Object.fromEntries(moved) });
  },

  "update with PreserveCounts"(at) {
    const spec: Spec = { ...at.asked.spec, revision: at.nextRevision(), flaw: "" };
    return at.ask(keepCounts(at, spec), () => at.register({ Job: at.jobOf(spec), PreserveCounts: true }));
  },

  "GET and PUT": async (at) => putBack(at, (await at.versions())[0]),

  async "GET, edit and PUT"(at) {
    const [job] = await at.versions();
    const task = job?.TaskGroups[0]?.Tasks[0];
    if (task !== undefined) task.Env = { REVISION: String(at.nextRevision()), FLAW: "" };
    await putBack(at, job);
  },

  stop: (at) => stop(at, false),
  "stop -global": (at) => stop(at, true),

  /** Steppe's CLI sends the stopped version back, and Nomad's the last one that ran. */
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
      () => at.write("jobs", "scale", JobScaleRequest.create({ JobID: JOB_ID, Target: { Group: JOB_ID }, Count })),
    );
  },

  revert: (at) => revert(at, false),
  "revert -global": (at) => revert(at, true),
  promote: (at) => promote(at, false),
  "promote -global": (at) => promote(at, true),
} satisfies Record<string, JobCommand>;

/** Registers the job's file, edited. That undoes what was done in single regions. */
function runFile(at: Session, edit: Partial<Spec>): Promise<void> {
  const spec = { ...at.asked.spec, ...edit };
  return at.ask(
    () => ({ spec }),
    () => at.register({ Job: at.jobOf(spec) }),
  );
}

/** Registers a job that was read from the region. */
async function putBack(at: Session, job: Job | undefined): Promise<void> {
  if (job !== undefined && !job.Stop) await at.ask(keepCounts(at, specOf(job)), () => at.register({ Job: job }));
}

/** Every region gets the spec, and keeps its count. One that has missed a write, or has other counts, may not. */
function keepCounts({ asked }: Session, spec: Spec): Effect {
  return ({ write, scaled, spec: { counts } }, region) => ({
    spec,
    scaled,
    isCountOpen: write !== asked.write || counts[region] !== spec.counts[region] || asked.revertedFrom !== undefined,
  });
}

/** To the last good revision. Only a local revert brings back the count of that version. */
async function revert(at: Session, Global: boolean): Promise<void> {
  const { revision } = at.asked.spec;
  const job = (await at.versions()).find((it) => !it.Stop && revisionOf(it) < revision && specOf(it).flaw === "");
  if (job === undefined) return;
  const locally: Effect = () => ({ spec: specOf(job), scaled: job.TaskGroups[0]?.Count, revertedFrom: revision });
  const request = JobRevertRequest.create({ JobID: JOB_ID, JobVersion: job.Version, Global });
  await at.ask(Global ? keepCounts(at, specOf(job)) : locally, () => at.write("jobs", "revert", request));
}

async function promote(at: Session, Global: boolean): Promise<void> {
  const DeploymentID = at.region.witness.state.deployments.latest("default", JOB_ID)?.deployment.ID ?? "";
  await at.write("deployments", "promote", DeploymentPromoteRequest.create({ DeploymentID, All: true, Global }));
}

function stop(at: Session, Global: boolean): Promise<void> {
  const Regions = Object.keys(at.asked.spec.counts).filter((name) => Global && name !== at.region.name);
  return at.ask(
    (before) => ({ ...before, isStopped: true }),
    () => at.write("jobs", "deregister", JobDeregisterRequest.create({ JobID: JOB_ID, Global, Regions })),
  );
}
