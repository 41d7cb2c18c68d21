// The spans that follow from the state. They need no memory of their own, and outlive the processes that took the steps.
// Their IDs derive from those of evaluations and allocations, so a worker, a node agent and any server give the same.
import { type Evaluation, own, Span, type TaskGroup, type TaskState } from "@steppe/proto";
import { contextOf, type SpanContext } from "./traceparent.ts";

type Traced = Pick<Evaluation, "ID" | "Traceparent">;

/** An evaluation that no write has caused starts a trace, which has its ID and is not exported. */
export function contextOfEvaluation({ ID, Traceparent }: Traced): SpanContext {
  if (!Traceparent) return { TraceID: ID.replaceAll("-", ""), ID: spanIdOf(ID), Sampled: false };
  const { TraceID, Sampled } = contextOf(Traceparent);
  return { TraceID, ID: spanIdOf(ID), Sampled };
}

/** Takes the digits of a UUID that are random in every version. */
export function spanIdOf(uuid: string): string {
  return uuid.slice(0, 8) + uuid.slice(-8);
}

/** Lasts from the evaluation's creation until the plan that ends it. */
export function evaluationSpan(evaluation: Evaluation, Region: string, nowNs: number): Span {
  const { ID: EvalID, Namespace, JobID, Status, CreateTime } = evaluation;
  const Waiting = awaitedBy(evaluation, nowNs);
  const { TraceID, ID, Sampled } = contextOfEvaluation(evaluation);
  return {
    TraceID,
    ID,
    ParentID: evaluation.Traceparent?.slice(36, 52) ?? "",
    Name: "evaluation",
    Detail: Status === "canceled" ? `${evaluation.TriggeredBy}, canceled` : evaluation.TriggeredBy,
    Region,
    Process: evaluation.Worker ?? "",
    StartTime: CreateTime,
    Duration: Math.max(0, (Waiting === "" ? evaluation.ModifyTime : nowNs) - CreateTime),
    Waiting,
    Error: Status === "failed" ? Status : "",
    Namespace,
    JobID,
    EvalID,
    AllocID: "",
    DeploymentID: "",
    Depth: 0,
    Sampled,
  };
}

function awaitedBy({ Status, WaitUntil }: Evaluation, nowNs: number): string {
  if (Status === "blocked") return "a node that fits";
  if (Status !== "pending") return "";
  return WaitUntil > nowNs ? "the end of its delay" : "a worker";
}

/** An allocation, as the servers or its node know it. */
export interface TracedAllocation extends Pick<Span, "Namespace" | "JobID" | "EvalID"> {
  readonly ID: string;
  readonly Name: string;
  readonly ClientStatus: string;
  readonly CreateTime: number;
  readonly ModifyTime: number;
  readonly TaskStates: Readonly<Record<string, TaskState>>;
}

export interface Placement {
  /** The evaluation that placed the allocation. */
  readonly parent: SpanContext;
  readonly group: TaskGroup | undefined;
  readonly region: string;
  readonly node: string;
}

/** The allocation's span, which lasts from its plan until its tasks have started, and then a span for each task. */
export function allocationSpans(allocation: TracedAllocation, placement: Placement, nowNs: number): Span[] {
  const { parent, group, region: Region, node: Process } = placement;
  const { Namespace, JobID, EvalID, ID: AllocID, ClientStatus, CreateTime } = allocation;
  const ID = spanIdOf(AllocID);
  const common = { ...parent, Region, Process, Namespace, JobID, EvalID, AllocID };
  const spanOf = ({ endNs, ...fields }: Timing & Partial<Span>) =>
    Span.create({ ...common, ...fields, Duration: Math.max(0, endNs - fields.StartTime) });
  const isOver = ClientStatus !== "pending" && ClientStatus !== "running" && ClientStatus !== "unknown";
  const unstarted = (StartTime: number, Waiting: string): Timing =>
    isOver
      ? { StartTime, endNs: allocation.ModifyTime, Error: ClientStatus === "complete" ? "stopped" : ClientStatus }
      : { StartTime, endNs: nowNs, Waiting };

  const states = (group?.Tasks ?? []).flatMap(({ Name, Lifecycle }, index) => {
    const state = own(allocation.TaskStates, Name);
    return state === undefined || Lifecycle?.Hook === "poststop" ? [] : [{ Name, state, index }];
  });
  const whole = { ID, ParentID: parent.ID, Name: "allocation", Detail: allocation.Name };
  if (states.length === 0) return [spanOf({ ...whole, ...unstarted(CreateTime, "its node") })];
  // A task keeps only its newest events, and a simulated one has none of its receipt.
  if (states.some(({ state }) => state.Events[0]?.Type !== "Received")) {
    const Detail = `${allocation.Name}, start not recorded`;
    return [spanOf({ ...whole, Detail, StartTime: CreateTime, endNs: CreateTime })];
  }
  const tasks = states.map(({ Name, state, index }) => {
    const id =
      ID.slice(0, 12) + ((Number.parseInt(ID.slice(12), 16) + index + 1) % 2 ** 16).toString(16).padStart(4, "0");
    return spanOf({ ID: id, ParentID: ID, Name: "task", Detail: Name, ...firstStart(state, unstarted) });
  });
  // The tasks' times are on the node's clock, so they count only as far as the log's clock allows.
  const latestNs = Math.min(allocation.ModifyTime, Math.max(...tasks.map((it) => it.StartTime + it.Duration)));
  const isWaiting = tasks.some((it) => it.Waiting !== "");
  const timing = {
    StartTime: CreateTime,
    endNs: isWaiting ? nowNs : Math.max(latestNs, ...tasks.map((it) => CreateTime + it.Duration)),
    Waiting: isWaiting ? "its tasks" : "",
    Error: tasks.find((it) => it.Error !== "")?.Error ?? "",
  };
  return [spanOf({ ...whole, ...timing }), ...tasks];
}

interface Timing extends Pick<Span, "StartTime">, Partial<Pick<Span, "Waiting" | "Error">> {
  readonly endNs: number;
}

/** Uses only the types of events, because their messages may quote a secret. */
function firstStart(state: TaskState, unstarted: (startNs: number, waiting: string) => Timing): Timing {
  const { Events, Failed } = state;
  const StartTime = Events[0]?.Time ?? 0;
  const started = Events.find(({ Type }) => Type === "Started");
  if (started !== undefined) return { StartTime, endNs: started.Time };
  const failure = Events.findLast(({ Type }) => /fail/i.test(Type))?.Type;
  const last = Events.at(-1);
  if (state.State !== "dead") return unstarted(StartTime, `its start, after "${failure ?? last?.Type}"`);
  return { StartTime, endNs: last?.Time ?? StartTime, Error: failure ?? (Failed ? "failed" : "stopped") };
}
