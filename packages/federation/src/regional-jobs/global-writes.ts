import { type Call, namesRegions, regionalJob, regionsOf, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import {
  type Deployment,
  type DeregisterJob,
  type Job,
  type JobRegisterResponse,
  type Outcome,
  OwedCopies,
  type RegisterJob,
  type WriteOptions,
} from "@steppe/proto";
import type { Writer } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { RouteTo } from "../context.ts";
import { isBehindQueuedWrite } from "../outbox/order.ts";
import { isRejection } from "../outbox/rejections.ts";
import { sendJob } from "../outbox/send-job.ts";
import type { Registration } from "./registrations.ts";

/** How long the response to a multiregion job's registration, promotion or stop may wait for another region. */
const DELIVERY_MS = 2_500;

/** The outcome of the local write, and warnings about the regions that the write has not reached. */
interface Written {
  readonly outcome: Outcome;
  readonly warnings: readonly string[];
}

type Submitted = Pick<Registration, "Job" | "Counts" | "Submission">;

/** The write operations that apply in all regions of a multiregion job. */
export interface GlobalWrites {
  /** Derives this region's job from a submitted job. Throws `refused` if its `multiregion` block omits this region. */
  here(job: Job): Job;
  /**
   * Writes the regional job and an outbox entry for the other regions in one step, then tries briefly to deliver it to
   * all of them at once. The leader retries what is left in the outbox.
   */
  register(write: WriteOptions | undefined, call: Call, own: RegisterJob, submitted: Submitted): Promise<Written>;
  /** Promotes the deployment's canaries here, and delivers the promotion to the other regions as `register` does. */
  promote(write: WriteOptions | undefined, call: Call, deployment: Deployment): Promise<Written>;
  /** Stops the job here, and delivers the stop to the other regions as `register` does. */
  stop(write: WriteOptions | undefined, call: Call, own: DeregisterJob, regions: readonly string[]): Promise<Written>;
  /** Applies a global stop that another region has delivered. */
  takeStop(write: WriteOptions | undefined, call: Call, entry: OwedCopies | undefined): Promise<JobRegisterResponse>;
}

export function createGlobalWrites(
  view: StateView,
  writer: Writer,
  region: string,
  route: RouteTo,
  regions: { knows(region: string): boolean; known(): readonly string[] },
): GlobalWrites {
  /** Resolves with a warning for each failed delivery, plus the region-specific warnings of successful deliveries. */
  async function deliverAll(entry: OwedCopies, call: Call): Promise<string[]> {
    const timeoutMs = Math.min(call.timeoutMs, DELIVERY_MS);
    const { Namespace, JobID, Rollout } = entry;
    const [verb, later] = wordsFor(entry);
    const delivered = new Set<string>();
    const deliver = async (name: string): Promise<string | string[]> => {
      const notYet = `region "${name}" did not ${verb} the job yet; ${later} will be delivered`;
      if (isBehindQueuedWrite(view, entry, name)) return `${notYet} after the writes that are queued for it`;
      try {
        const { Warnings } = await sendJob(entry, name, route, timeoutMs);
        delivered.add(name);
        // Keep only warnings about the remote region. The local region has already produced the warnings about the job
        // itself.
        return Warnings.filter((it) => it.startsWith(`region "${name}"`));
      } catch (error) {
        const when = regions.knows(name)
          ? "when the region is reachable"
          : `if the region joins: no region of this name is known${didYouMean(name, regions.known())}`;
        if (!isRejection(error)) return `${notYet} ${when}`;
        return `region "${name}" refused to ${verb} the job (delivery will be retried): ${error.message}`;
      }
    };
    const warnings = await Promise.all(entry.Regions.map(deliver));
    const Regions = entry.Regions.filter((name) => delivered.has(name));
    if (Regions.length > 0) {
      const value = { Term: 0, Namespace, JobID, Rollout, Regions };
      await writer.write(undefined, call, { $case: "SettleCopies", value });
    }
    return warnings.flat();
  }

  /**
   * Sends the write that produced `outcome` from the outbox to the other regions, unless it is already delivered or
   * superseded.
   */
  async function delivering(
    outcome: Outcome,
    job: Pick<OwedCopies, "Namespace" | "JobID">,
    call: Call,
  ): Promise<Written> {
    const entry = view.owed.get(job.Namespace, job.JobID);
    if (entry?.Rollout !== outcome.Rollout) return { outcome, warnings: [] };
    return { outcome, warnings: await deliverAll(entry, call) };
  }

  return {
    here(job) {
      if (!namesRegions(job)) return job;
      const regional = regionalJob(job, region);
      if (regional !== undefined) return regional;
      const names = regionsOf(job).join(", ");
      throw new SteppeError("refused", `region ${region} is not in the job's multiregion block (${names})`);
    },

    async register(write, call, Register, { Job: submitted, Counts, Submission }) {
      const { Namespace, ID: JobID } = submitted;
      const Regions = regionsOf(submitted).filter((name) => name !== region);
      const { EvalPriority, PreserveResources } = Register;
      const fields = { EvalPriority, Counts, PreserveResources, Submission };
      const Owed = OwedCopies.create({ Namespace, JobID, Regions, Job: submitted, ...fields });
      const value = { Register, Rollout: writer.wallNs(), First: true, Owed };
      const outcome = await writer.write(write, call, { $case: "RegisterCopy", value });
      return await delivering(outcome, Owed, call);
    },

    async promote(write, call, { ID: DeploymentID, Namespace, JobID }) {
      const value = { Term: 0, DeploymentID, All: true, Groups: [], Global: true };
      const outcome = await writer.write(write, call, { $case: "PromoteDeployment", value });
      return await delivering(outcome, { Namespace, JobID }, call);
    },

    async stop(write, call, Deregister, regions) {
      const { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay } = Deregister;
      const fields = { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay };
      const Owed = OwedCopies.create({ ...fields, Regions: [...regions] });
      const value = { Deregister, Rollout: writer.wallNs(), First: true, Owed, Region: region };
      const outcome = await writer.write(write, call, { $case: "StopCopy", value });
      if (outcome.Rollout === 0) {
        return {
          outcome,
          warnings: [`the job is not a multiregion job, so it was stopped in region "${region}" only`],
        };
      }
      return await delivering(outcome, Deregister, call);
    },

    async takeStop(write, call, entry) {
      if (entry === undefined || entry.JobID === "") throw new SteppeError("invalid", "missing job ID");
      const { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay, Rollout } = entry;
      const Deregister = { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay };
      const value = { Deregister, Rollout, First: false, Owed: asReceived(entry, region), Region: region };
      return await writer.write(write, call, { $case: "StopCopy", value });
    },
  };
}

function wordsFor({ Job, Promoted }: OwedCopies): [verb: string, noun: string] {
  if (Job === undefined) return ["stop", "the stop"];
  return Promoted ? ["promote", "the promotion"] : ["accept", "the job"];
}

/**
 * A multiregion write from another region, as the local region stores it. Only a canary promotion keeps `Regions`, so
 * that it is passed on to the regions that may still lack it.
 */
export function asReceived(entry: OwedCopies, region: string): OwedCopies {
  return { ...entry, Regions: entry.Promoted ? entry.Regions.filter((name) => name !== region) : [] };
}
