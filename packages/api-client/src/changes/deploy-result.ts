// The result of a deploy. Pure. That of a multiregion job comes from the job's status in all regions. One region's
// deployment cannot tell: it stays `blocked` after a failure elsewhere, and succeeds without a region that was skipped.
import type { Deployment, JobRegion, JobRegions } from "../../gen/bodies.ts";
import { currentAllocations, type JobState, whyNotRunning } from "../explain/why-not-running.ts";

/**
 * How long a deploy may stand still before it counts as incomplete. A rollout pauses for 15 s before it skips an
 * unreachable region, and for as long when a region returns.
 */
const STANDSTILL_MS = 30_000;

/** Identifies a deploy by the job version that it made in one region. */
export interface DeployOrigin {
  readonly region: string;
  readonly jobModifyIndex: number;
}

export interface RegionProgress {
  readonly region: string;
  /** The `Status` of the region's `Rollout`, or its `Contact` if it does not respond, or "refused" or "unplaced". */
  readonly state: string;
  /** For people: the counts so far, or the reason for the state. May be empty. */
  readonly detail: string;
}

export interface DeployResult {
  /**
   * - `deploying`: some region is taking its turn, which includes waiting for a promotion or a resume
   * - `waiting`: no region is, as between two turns
   * - `successful`: in every region; for a singleton, in the region that holds its lease
   * - `failed`: in some region, or the job was stopped or reverted there
   * - `superseded`: by a later registration
   * - `incomplete`: nothing has failed, but some region cannot go on for now; the regions keep trying
   */
  readonly outcome: "deploying" | "waiting" | "successful" | "failed" | "superseded" | "incomplete";
  /** False while `deploying` or `waiting`. */
  readonly isOver: boolean;
  /** In the job's order. */
  readonly regions: readonly RegionProgress[];
  /** The regions that make the deploy `failed` or `incomplete`. */
  readonly causes: readonly RegionProgress[];
}

const SUCCEEDED = ["successful", "none"];
const FAILED = ["failed", "cancelled", "reverted", "stopped"];
const IN_TURN = ["running", "paused"];
/** These regions have done their part, and wait only for the others. */
const DONE = [...SUCCEEDED, "blocked", "unblocking"];

/**
 * Without `origin`, judges the newest registration. `standstillMs` is the time since the outcome last was `deploying`, or
 * else since the deploy began.
 */
export function deployResult(job: JobRegions, origin?: DeployOrigin, standstillMs = 0): DeployResult {
  const regions = (job.Regions ?? []).map(progressIn).filter(({ state }) => state !== "dropped");
  const result = (outcome: DeployResult["outcome"], causes: readonly RegionProgress[] = []): DeployResult => {
    return { outcome, isOver: outcome !== "deploying" && outcome !== "waiting", regions, causes };
  };
  const home = job.Regions?.find(({ Region }) => Region === origin?.region);
  if (origin && isSuperseded(home, origin)) return result("superseded");
  // A refusal fails no deploy by itself, but `on_failure` can fail the other regions for it.
  const failed = regions.filter(({ state }) => FAILED.includes(state) || state === "refused");
  if (failed.some(({ state }) => state !== "refused")) return result("failed", failed);
  // Unless the origin confirms it, the registration that the holder reports on may be another one.
  const isConfirmed = !home || (home.Contact === "reachable" && statusIn(home) !== "undelivered");
  const holder = isConfirmed ? regions.filter(({ region }) => region === job.Singleton?.Holder) : [];
  const open = (holder.length > 0 ? holder : regions).filter(({ state }) => !SUCCEEDED.includes(state));
  if (open.length === 0) return result("successful");
  if (regions.some(({ state }) => IN_TURN.includes(state))) return result("deploying");
  if (standstillMs < STANDSTILL_MS && open.some(({ state }) => state !== "unplaced")) return result("waiting");
  const behind = regions.filter(({ state }) => !DONE.includes(state));
  return result("incomplete", behind.length > 0 ? behind : open);
}

/**
 * The result for a job of one region, once its evaluation has ended. `deployment` is that of the registered version.
 * Without one, nothing judges the health of the allocations, and it is enough that they have started.
 */
export function regionalResult(
  state: JobState,
  deployment: Deployment | undefined,
  origin: DeployOrigin,
): DeployResult {
  const { job, evaluations } = state;
  const result = (outcome: DeployResult["outcome"], status: string, detail = ""): DeployResult => {
    const regions = [{ region: origin.region, state: status, detail }];
    const causes = outcome === "failed" || outcome === "incomplete" ? regions : [];
    return { outcome, isOver: outcome !== "deploying", regions, causes };
  };
  const reasons = whyNotRunning(state);
  const texts = reasons.map(({ text }) => text);
  const isCurrent = job.JobModifyIndex === origin.jobModifyIndex;
  const unplaced = isCurrent ? reasons.find(({ kind }) => kind === "unplaced") : undefined;
  // In Nomad, the deployment of a system job succeeds even if nothing could be placed.
  if (deployment?.Status === "successful" && !unplaced) return result("successful", "successful");
  if (deployment?.Status === "failed")
    return result("failed", "failed", [deployment.StatusDescription, ...(isCurrent ? texts : [])].join("; "));
  if (!isCurrent)
    return job.Stop ? result("failed", "stopped", "the job was stopped") : result("superseded", "cancelled");
  if (deployment?.Status === "cancelled") return result("failed", "cancelled", deployment.StatusDescription);
  if (job.Stop || job.Periodic || job.ParameterizedJob) return result("successful", "none");
  if (unplaced) return result("incomplete", "unplaced", unplaced.text);
  if (deployment) {
    const groups = Object.values(deployment.TaskGroups ?? {});
    const sum = (field: "HealthyAllocs" | "DesiredTotal") => groups.reduce((total, it) => total + it[field], 0);
    return result("deploying", deployment.Status, `${sum("HealthyAllocs")}/${sum("DesiredTotal")} healthy`);
  }
  const current = currentAllocations(state);
  if (current.some(({ ClientStatus }) => ClientStatus === "failed"))
    return result("failed", "failed", texts.join("; "));
  const started = current.filter(({ ClientStatus }) => ClientStatus === "running" || ClientStatus === "complete");
  // Another evaluation may have taken over from the registration's.
  const isScheduled = !evaluations.some(
    ({ Status, WaitUntil }) => Status === "pending" && !(Date.parse(WaitUntil) > 0),
  );
  if (isScheduled && started.length === current.length) return result("successful", "none");
  return result("deploying", "running", `${started.length}/${current.length} started`);
}

function isSuperseded(home: JobRegion | undefined, { jobModifyIndex }: DeployOrigin): boolean {
  if (home === undefined || statusIn(home) === "dropped") return true;
  return home.Contact === "reachable" && (home.Rollout?.JobModifyIndex ?? 0) > jobModifyIndex;
}

function progressIn(it: JobRegion): RegionProgress {
  const { Region: region, Contact, Rollout, Job } = it;
  const state = statusIn(it);
  if (state === "dropped") return { region, state, detail: "" };
  if (Contact !== "reachable") return { region, state: Contact, detail: it.ContactDescription };
  const refusal = it.Undelivered?.find(({ Kind, Status }) => Kind === "registration" && Status === "refused");
  if (refusal) return { region, state: "refused", detail: refusal.Reason };
  const lacksRoom = Job?.Unplaceable || (it.Blocked && it.Running < it.Own);
  if (lacksRoom && ["running", ...DONE].includes(state))
    return { region, state: "unplaced", detail: "not all allocations could be placed" };
  if (state === "running" && Rollout?.Desired)
    return { region, state, detail: `${Rollout.Healthy}/${Rollout.Desired} healthy` };
  return {
    region,
    state,
    detail: ["pending", "blocked", "failed"].includes(state) ? (Rollout?.Description ?? "") : "",
  };
}

/** A region of which nothing is known has no `Rollout`. */
function statusIn({ Rollout }: JobRegion): string {
  return Rollout?.Status ?? "undelivered";
}
