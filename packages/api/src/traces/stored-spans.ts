// The part of a trace that a region's state holds: evaluations, allocations, and writes that wait for another region.
import { allocationSpans, contextOfEvaluation, evaluationSpan, parseTraceparent, spanIdOf } from "@steppe/model";
import { type Evaluation, type OwedCopies, type OwedWrite, type QueuedWrite, Span } from "@steppe/proto";
import { type AllocationView, groupOf, isOver, type StateView } from "@steppe/state";

/** Of each, in one region's part of a trace. */
export const EVALUATIONS_MAX = 1000;
export const ALLOCATIONS_MAX = 1000;

export interface Place {
  readonly view: StateView;
  readonly region: string;
  readonly nowNs: number;
}

export function storedSpans(place: Place, traceId: string): Span[] {
  const evaluations = evaluationsOf(place.view, traceId).slice(-EVALUATIONS_MAX);
  const spans = queueSpans(place, (it) => isInTrace(it, traceId));
  let room = ALLOCATIONS_MAX;
  for (const ofJob of Map.groupBy(evaluations, ({ Namespace, JobID }) => `${Namespace}/${JobID}`).values()) {
    const { Namespace, JobID } = ofJob[0] as Evaluation;
    const placedBy = Map.groupBy(place.view.jobs.get(Namespace, JobID)?.allocations ?? [], ({ EvalID }) => EvalID);
    for (const evaluation of ofJob) {
      const placed = placedBy.get(evaluation.ID) ?? [];
      const shown = placed.toSorted((a, b) => isRunning(a) - isRunning(b)).slice(0, room);
      room -= shown.length;
      const span = evaluationSpan(evaluation, place.region, place.nowNs);
      if (shown.length < placed.length) span.Detail += `, ${shown.length} of ${placed.length} allocations shown`;
      spans.push(span, ...shown.flatMap((it) => spansOfAllocation(place, it, span)));
    }
  }
  return spans;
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
function evaluationsOf({ evaluations }: StateView, traceId: string): Evaluation[] {
  const root = evaluations.get(traceId.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"));
  const found = root !== undefined && contextOfEvaluation(root).TraceID === traceId ? [root] : [];
  for (const it of evaluations.byId.values()) if (isInTrace(it, traceId)) found.push(it);
  return found;
}

function isRunning({ ClientStatus }: AllocationView): number {
  return Number(ClientStatus === "running");
}

function spansOfAllocation({ view, region, nowNs }: Place, allocation: AllocationView, parent: Span): Span[] {
  const group = groupOf(allocation.Job, allocation.TaskGroup);
  const node = view.nodes.get(allocation.NodeID)?.Name ?? "";
  return allocationSpans(allocation, { parent, group, region, node }, nowNs);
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
