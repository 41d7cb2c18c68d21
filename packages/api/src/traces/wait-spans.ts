// The spans in which a write only waits: for a worker, for health, for a batch task's end. They follow from the state, so
// they remain after the wait has ended.
import { DEPLOYMENT_DESCRIPTIONS, evaluationSpan, SECOND, spanIdOf } from "@steppe/model";
import { type Deployment, type Evaluation, Span } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";

/** A shorter wait is part of any evaluation. */
const WAIT_MIN_NS = SECOND;
const ENDINGS = [
  [DEPLOYMENT_DESCRIPTIONS.progressDeadline, "progress deadline"],
  [DEPLOYMENT_DESCRIPTIONS.failedAllocations, "unhealthy allocations"],
  [DEPLOYMENT_DESCRIPTIONS.failedByUser, "marked as failed"],
  [DEPLOYMENT_DESCRIPTIONS.failedByPeer, "error in another region"],
  [DEPLOYMENT_DESCRIPTIONS.newerJob, "superseded"],
  [DEPLOYMENT_DESCRIPTIONS.stoppedJob, "stopped"],
] as const;

/** A span below `parent`. Its ID derives from `uuid`, and `kind` tells it from the others that do. */
function below(parent: Span, uuid: string, kind: number, endNs: number, fields: Partial<Span>): Span {
  const id = spanIdOf(uuid);
  const ID = (Number.parseInt(id.slice(0, 1), 16) ^ kind).toString(16) + id.slice(1);
  const span = Span.create({ ...parent, ID, ParentID: parent.ID, Detail: "", Waiting: "", Error: "", ...fields });
  return { ...span, Duration: Math.max(0, endNs - span.StartTime) };
}

const endOf = ({ StartTime, Duration }: Span): number => StartTime + Duration;

/**
 * What each evaluation that has ended had waited for. Until then, its own span says so. `recorded` has the workers'
 * spans, unless they are forgotten.
 */
export function waitSpans(
  evaluations: readonly Evaluation[],
  { region, nowNs }: { readonly region: string; readonly nowNs: number },
  recorded: readonly Span[],
): Span[] {
  const passes = Map.groupBy(recorded, ({ ParentID }) => ParentID);
  return evaluations.flatMap((evaluation) => {
    const { ID, CreateTime, WaitUntil, TriggeredBy } = evaluation;
    const span = evaluationSpan(evaluation, region, nowNs);
    if (span.Waiting !== "") return [];
    // Only a difference of the worker's times is used, because its clock may be off.
    const starts = (passes.get(span.ID) ?? []).flatMap((it) => (it.Process === span.Process ? it.StartTime : []));
    const takenNs = endOf(span) - (starts.length === 0 ? 0 : Math.max(...starts) - Math.min(...starts));
    const readyNs = Math.min(takenNs, Math.max(CreateTime, WaitUntil));
    const wait = (kind: number, Detail: string, StartTime: number, endNs: number): Span =>
      below(span, ID, kind, endNs, { Name: "wait", Detail, Process: "", StartTime });
    return [
      wait(1, "for the end of its delay", CreateTime, readyNs),
      wait(2, TriggeredBy === "queued-allocs" ? "for a node that fits" : "for a worker", readyNs, takenNs),
    ].filter(({ Duration }) => Duration >= WAIT_MIN_NS);
  });
}

/** `evaluation` is the span of the evaluation that started it. */
export function deploymentSpan(deployment: Deployment, evaluation: Span, nowNs: number): Span {
  const { ID, JobVersion, Status, CreateTime, ModifyTime } = deployment;
  const Waiting = awaitedBy(deployment);
  return below(evaluation, ID, 0, Waiting === "" ? ModifyTime : nowNs, {
    Name: "deployment",
    Detail: `version ${JobVersion}`,
    Process: "",
    StartTime: Math.max(CreateTime, evaluation.StartTime),
    Waiting,
    Error: Status === "failed" || Status === "cancelled" ? endingOf(deployment) : "",
    DeploymentID: ID,
  });
}

/** A description may quote another region's error, so the span has only a code for it. */
function endingOf({ Status, StatusDescription }: Deployment): string {
  return ENDINGS.find(([description]) => StatusDescription.startsWith(description))?.[1] ?? Status;
}

function awaitedBy({ Status, TaskGroups }: Deployment): string {
  if (["successful", "failed", "cancelled"].includes(Status)) return "";
  if (Status === "paused") return "a resume";
  if (Status !== "running") return "the other regions";
  const canaries = Object.values(TaskGroups).filter((it) => it.DesiredCanaries > 0 && !it.Promoted);
  const areProven = canaries.length > 0 && canaries.every((it) => it.HealthyAllocs >= it.DesiredCanaries);
  return areProven ? "a promotion" : "healthy allocations";
}

/** Lasts until the allocation's verdict. `parent` is the span of its start, or else `deployment`. */
export function healthSpan(allocation: AllocationView, parent: Span, deployment: Span, node: string): Span {
  const { ID, Name, CreateTime, DeploymentStatus } = allocation;
  const { Healthy, Timestamp = 0 } = DeploymentStatus ?? {};
  const StartTime = parent === deployment ? Math.max(CreateTime, parent.StartTime) : endOf(parent);
  const span = (endNs: number, outcome: Partial<Span>): Span =>
    below(
      parent,
      ID,
      1,
      Math.min(endNs, allocation.isHealthy === undefined ? endOf(deployment) : allocation.ModifyTime),
      {
        Name: "health",
        Detail: parent === deployment ? Name : "",
        Process: node,
        StartTime,
        AllocID: ID,
        DeploymentID: deployment.DeploymentID,
        ...outcome,
      },
    );
  if (Healthy !== undefined) return span(Timestamp, { Error: Healthy ? "" : "unhealthy" });
  if (isOver(allocation)) return span(allocation.ModifyTime, { Error: failureOf(allocation) });
  return span(
    Infinity,
    deployment.Waiting === "" ? { Error: deployment.Error && "no verdict" } : { Waiting: "healthy tasks and checks" },
  );
}

/** Lasts from the start of a batch job's allocation, which is `parent`, until its end. */
export function completionSpan(allocation: AllocationView, parent: Span, nowNs: number): Span {
  const { ID, ClientStatus, DesiredStatus, ModifyTime, TaskStates } = allocation;
  const common = { Name: "completion", StartTime: endOf(parent) };
  if (!isOver(allocation)) return below(parent, ID, 2, nowNs, { ...common, Waiting: "its tasks to end" });
  // A rescheduling modifies the allocation long after its end.
  const endNs = Math.max(0, ...Object.values(TaskStates).map((it) => it.FinishedAt)) || ModifyTime;
  const isDone = ClientStatus === "complete" && DesiredStatus === "run";
  return below(parent, ID, 2, Math.min(endNs, ModifyTime), { ...common, Error: isDone ? "" : failureOf(allocation) });
}

function isOver({ ClientStatus }: AllocationView): boolean {
  return ["complete", "failed", "lost"].includes(ClientStatus);
}

function failureOf({ ClientStatus }: AllocationView): string {
  return ClientStatus === "complete" ? "stopped" : `allocation ${ClientStatus}`;
}
