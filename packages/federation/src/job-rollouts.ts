import { handOut, isBehindQueuedWrite, isRefusal, type RouteTo } from "@steppe/control";
import { type Call, copyFor, isRegionalCopy, namesRegions, regionsOf, SteppeError } from "@steppe/model";
import {
  type DeregisterJob,
  type Job,
  JobRegisterResponse,
  type Outcome,
  OwedCopies,
  type RegisterJob,
  type WriteOptions,
} from "@steppe/proto";
import type { Writer } from "@steppe/server";
import { FAILOVER_LOG_VERSION, STOP_REGIONS_LOG_VERSION, type StateView } from "@steppe/state";

/** How far another region may let the answer to a registration wait. */
const HAND_OUT_MS = 2_500;

/** A write here, and warnings about the regions that it has not reached. */
interface Written {
  readonly outcome: Outcome;
  readonly warnings: readonly string[];
}

/** Jobs that name their regions, seen from one of them. */
export interface JobRollouts {
  /** The job as it is here. Throws `refused` where it names regions and this one is none of them. */
  here(job: Job): Job;
  /**
   * Writes this region's copy, and that the others are owed theirs, in one step; then gives it to them, all
   * at once and for a short time. With those that do not take it the leader goes on. `named`: as it was given.
   */
  register(write: WriteOptions | undefined, call: Call, own: RegisterJob, named: Job): Promise<Written>;
  /** Stops the job here and, in the same way, its copies in other regions. */
  stop(write: WriteOptions | undefined, call: Call, own: DeregisterJob, regions: readonly string[]): Promise<Written>;
  /** Stops it here because another region says so. */
  takeStop(write: WriteOptions | undefined, call: Call, owed: OwedCopies | undefined): Promise<JobRegisterResponse>;
}

export function createJobRollouts(
  view: StateView,
  writer: Writer,
  region: string,
  route: RouteTo,
  isKnown: (region: string) => boolean,
): JobRollouts {
  /** Resolves with a warning for each region that did not take it. */
  async function handOutAll(given: OwedCopies, Rollout: number, call: Call): Promise<string[]> {
    const owed = { ...given, Rollout };
    const timeoutMs = Math.min(call.timeoutMs, HAND_OUT_MS);
    const [verb, later] = owed.Job === undefined ? ["stop", "the stop"] : ["accept", "the job"];
    const give = async (name: string): Promise<string | undefined> => {
      const notYet = `region "${name}" did not ${verb} the job yet; ${later} will be delivered`;
      if (isBehindQueuedWrite(view, owed, name)) return `${notYet} after the writes that are queued for it`;
      try {
        return void (await handOut(owed, name, route, timeoutMs));
      } catch (error) {
        const when = isKnown(name)
          ? "when the region is reachable"
          : "if the region joins: no region of this name is known";
        if (!isRefusal(error)) return `${notYet} ${when}`;
        return `region "${name}" refused to ${verb} the job (delivery will be retried): ${error.message}`;
      }
    };
    const warnings = await Promise.all(owed.Regions.map(give));
    const Regions = owed.Regions.filter((_, at) => warnings[at] === undefined);
    const { Namespace, JobID } = owed;
    if (Regions.length > 0) {
      const value = { Term: 0, Namespace, JobID, Rollout, Regions };
      await writer.write(undefined, call, { $case: "SettleCopies", value });
    }
    return warnings.flatMap((it) => it ?? []);
  }

  /** Until the log version is raised, `apply` takes an ordinary job for a copy, so no global stop may reach it. */
  function mustSpare({ Namespace, JobID }: DeregisterJob): boolean {
    const job = view.jobs.get(Namespace, JobID)?.job;
    return view.logVersion < STOP_REGIONS_LOG_VERSION && job !== undefined && !isRegionalCopy(job);
  }

  return {
    here(job) {
      if (!namesRegions(job)) return job;
      const copy = copyFor(job, region);
      if (copy !== undefined) return copy;
      const names = regionsOf(job).join(", ");
      throw new SteppeError("refused", `region ${region} is not in the job's multiregion block (${names})`);
    },

    async register(write, call, Register, named) {
      const { Namespace, ID: JobID } = named;
      const Regions = regionsOf(named).filter((name) => name !== region);
      const { EvalPriority } = Register;
      const Owed = OwedCopies.create({ Namespace, JobID, Regions, Job: named, EvalPriority });
      const value = { Register, Rollout: writer.wallNs(), First: true, Owed };
      const outcome = await writer.write(write, call, { $case: "RegisterCopy", value });
      return { outcome, warnings: await handOutAll(Owed, outcome.Rollout, call) };
    },

    async stop(write, call, Deregister, regions) {
      const { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay } = Deregister;
      const fields = { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay };
      const Owed = OwedCopies.create({ ...fields, Regions: [...regions] });
      const value = { Deregister, Rollout: writer.wallNs(), First: true, Owed, Region: region };
      const outcome = await writer.write(
        write,
        call,
        mustSpare(Deregister) ? { $case: "DeregisterJob", value: Deregister } : { $case: "StopCopy", value },
      );
      if (outcome.Rollout === 0) {
        return {
          outcome,
          warnings: [`the job is not a multiregion job, so it was stopped in region "${region}" only`],
        };
      }
      // The state has added the job's regions. It has no such record once the stop was delivered or superseded.
      const owed = view.owed.get(Namespace, JobID);
      return { outcome, warnings: owed?.Rollout === outcome.Rollout ? await handOutAll(owed, owed.Rollout, call) : [] };
    },

    async takeStop(write, call, owed) {
      if (owed === undefined || owed.JobID === "") throw new SteppeError("invalid", "missing job ID");
      const { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay, Rollout } = owed;
      const Deregister = { Namespace, JobID, Purge, EvalPriority, NoShutdownDelay };
      if (mustSpare(Deregister)) return JobRegisterResponse.create();
      const value = { Deregister, Rollout, First: false, Owed: asReceived(view, owed), Region: region };
      return await writer.write(write, call, { $case: "StopCopy", value });
    },
  };
}

/** What a region stores of a copy or stop that it is given: the write, owed to nobody. */
export function asReceived(view: StateView, owed: OwedCopies): OwedCopies | undefined {
  return view.logVersion >= FAILOVER_LOG_VERSION ? { ...owed, Regions: [] } : undefined;
}
