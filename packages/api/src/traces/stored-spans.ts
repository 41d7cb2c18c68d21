// The part of a trace that a region's state holds: evaluations, allocations, deployments, and writes that wait for another
// region.
import { allocationSpans, contextOfEvaluation, evaluationSpan, parseTraceparent, spanIdOf } from "@steppe/model";
import { type Evaluation, type OwedCopies, type OwedWrite, type QueuedWrite, Span } from "@steppe/proto";
import { type AllocationView, groupOf, isOver, type StateView } from "@steppe/state";
import { completionSpan, deploymentSpan, healthSpan } from "./wait-spans.ts";

/** Of each, in one region's part of a trace. */
export const EVALUATIONS_MAX = 1000;
export const ALLOCATIONS_MAX = 1000;

export interface Place {
  readonly view: StateView;
  readonly region: string;
  readonly nowNs: number;
}

export function storedSpans(place: Place, traceId: string, evaluations: readonly Evaluation[]): Span[] {
  const { view, region, nowNs } = place;
  const spans = queueSpans(place, (it) => isInTrace(it, traceId));
  const limit = { room: ALLOCATIONS_MAX };
  for (const ofJob of Map.groupBy(evaluations, ({ Namespace, JobID }) => `${Namespace}/${JobID}`).values()) {
    const { Namespace, JobID } = ofJob[0] as Evaluation;
    const placedBy = Map.groupBy(view.jobs.get(Namespace, JobID)?.allocations ?? [], ({ EvalID }) => EvalID);
    const deployments = deploymentSpans(place, ofJob);
    for (const evaluation of ofJob) {
      const placed = placedBy.get(evaluation.ID) ?? [];
      const shown = mostTelling(placed, limit);
      const span = evaluationSpan(evaluation, region, nowNs);
      if (shown.length < placed.length) span.Detail += `, ${shown.length} of ${placed.length} allocations shown`;
      spans.push(span, ...shown.flatMap((it) => spansOfAllocation(place, it, span, deployments.get(it.DeploymentID))));
    }
    const own = new Set(ofJob.map(({ ID }) => ID));
    for (const [id, span] of deployments) {
      // Mostly those that the deployment has updated in place.
      const others = [...(view.deployments.get(id)?.allocations ?? [])].filter(({ EvalID }) => !own.has(EvalID));
      spans.push(span, ...mostTelling(others, limit).map((it) => healthSpan(it, span, span, nodeOf(view, it))));
    }
  }
  return spans;
}

/** By their IDs, the deployments that these evaluations of one job have started. A later one also names an old deployment. */
function deploymentSpans({ view, region, nowNs }: Place, evaluations: readonly Evaluation[]): Map<string, Span> {
  const [first, ...later] = evaluations.toSorted((a, b) => a.CreateIndex - b.CreateIndex) as [Evaluation];
  const spans = new Map<string, Span>();
  for (const evaluation of [first, ...later]) {
    const deployment = view.deployments.get(evaluation.DeploymentID)?.deployment;
    if (deployment === undefined || deployment.CreateIndex < first.CreateIndex || spans.has(deployment.ID)) continue;
    spans.set(deployment.ID, deploymentSpan(deployment, evaluationSpan(evaluation, region, nowNs), nowNs));
  }
  return spans;
}

/** As many as there is room for, those that are not well first. */
function mostTelling(allocations: readonly AllocationView[], limit: { room: number }): AllocationView[] {
  const isWell = ({ ClientStatus, isHealthy }: AllocationView): number =>
    Number(ClientStatus === "running" && isHealthy !== false);
  const shown = allocations.toSorted((a, b) => isWell(a) - isWell(b)).slice(0, limit.room);
  limit.room -= shown.length;
  return shown;
}

/** A span for each stored change of the job. If no write of it was traced, those of its other evaluations. */
export function storedChanges(place: Place, namespace: string, jobId: string): Span[] {
  const { view, region, nowNs } = place;
  const all = [...(view.evaluations.ofJob(namespace, jobId)?.ids ?? [])].flatMap(
    (id) => view.evaluations.get(id) ?? [],
  );
  const traced = all.filter(isFromWrite);
  const queued = queueSpans(place, () => true).filter((it) => it.Namespace === namespace && it.JobID === jobId);
  return [...(traced.length > 0 ? traced : all).map((it) => evaluationSpan(it, region, nowNs)), ...queued];
}

/** Otherwise the evaluation has started a trace, or follows one that has. */
function isFromWrite({ Traceparent }: Evaluation): boolean {
  const parent = parseTraceparent(Traceparent);
  return parent !== undefined && parent.ID !== spanIdOf(parent.TraceID);
}

interface HasTrace {
  readonly Traceparent?: string | undefined;
}

function isInTrace({ Traceparent }: HasTrace, traceId: string): boolean {
  return Traceparent?.startsWith(traceId, "00-".length) === true;
}

/** Scans the table, because an index would cost every write, and traces are seldom read. */
export function evaluationsOf({ evaluations }: StateView, traceId: string): Evaluation[] {
  const root = evaluations.get(traceId.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"));
  const found = root !== undefined && contextOfEvaluation(root).TraceID === traceId ? [root] : [];
  for (const it of evaluations.byId.values()) if (isInTrace(it, traceId)) found.push(it);
  return found.slice(-EVALUATIONS_MAX);
}

function nodeOf({ nodes }: StateView, { NodeID }: AllocationView): string {
  return nodes.get(NodeID)?.Name ?? "";
}

function spansOfAllocation(place: Place, allocation: AllocationView, parent: Span, deployment?: Span): Span[] {
  const { view, region, nowNs } = place;
  const group = groupOf(allocation.Job, allocation.TaskGroup);
  const node = nodeOf(view, allocation);
  const spans = allocationSpans(allocation, { parent, group, region, node }, nowNs);
  const [start] = spans;
  if (start === undefined || start.Waiting !== "" || start.Error !== "") return spans;
  if (deployment !== undefined) return [...spans, healthSpan(allocation, start, deployment, node)];
  return allocation.Job.Type.endsWith("batch") ? [...spans, completionSpan(allocation, start, nowNs)] : spans;
}

function queueSpans(place: Place, isWanted: (write: HasTrace) => boolean): Span[] {
  const { queuedWrites, owed } = place.view;
  return [
    ...[...queuedWrites.values()].filter(isWanted).flatMap((it) => queuedWriteSpan(place, it)),
    ...[...owed.byJob.values()].filter(isWanted).flatMap((it) => outboxSpan(place, it)),
  ];
}

function queuedWriteSpan(place: Place, { Queued, Traceparent }: OwedWrite): Span[] {
  const { ID, Region, Method, Namespace, Subject, Status, CreateTime, ModifyTime } = Queued as QueuedWrite;
  const isWaiting = !isOver(Queued);
  return queueSpan(place, Traceparent, {
    ID: spanIdOf(ID),
    Detail: `for ${Region}`,
    StartTime: CreateTime,
    Duration: (isWaiting ? place.nowNs : ModifyTime) - CreateTime,
    Waiting: isWaiting ? `region ${Region}` : "",
    Error: isWaiting || Status === "done" ? "" : Status,
    Namespace,
    JobID: Method.startsWith("jobs.") ? Subject : "",
  });
}

/** A multiregion job's write is in the outbox only until all regions have it. */
function outboxSpan(place: Place, { Traceparent, Regions, Rollout, Namespace, JobID }: OwedCopies): Span[] {
  return queueSpan(place, Traceparent, {
    ID: Rollout.toString(16).padStart(16, "0"),
    Detail: `for ${Regions.join(", ")}`,
    StartTime: Rollout,
    Duration: place.nowNs - Rollout,
    Waiting: `${Regions.length === 1 ? "region" : "regions"} ${Regions.join(", ")}`,
    Namespace,
    JobID,
  });
}

function queueSpan({ region }: Place, traceparent: string | undefined, fields: Partial<Span>): Span[] {
  const parent = parseTraceparent(traceparent);
  if (parent === undefined) return [];
  const Duration = Math.max(0, fields.Duration ?? 0);
  return [
    Span.create({ ...fields, Duration, TraceID: parent.TraceID, ParentID: parent.ID, Name: "queue", Region: region }),
  ];
}
