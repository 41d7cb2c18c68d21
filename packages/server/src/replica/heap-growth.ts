// Which commands the heap guard refuses. Only those that requests propose pass it, not those of leaders and workers.
import type { Command } from "@steppe/proto";
import { groupOf, type StateView } from "@steppe/state";

type Kind = NonNullable<Command["Kind"]>;

/**
 * - `adds`: the caller decides how much the state grows.
 * - `essential`: grows the state too, but operators or running tasks need it while memory is short.
 * - `none`: frees memory, replaces a bounded record, or carries on the work of what the state already has.
 */
export type Growth = "adds" | "essential" | "none";

type Rule<Value> = Growth | ((value: Value, view: StateView) => Growth);

const addsIf = (condition: boolean): Growth => (condition ? "adds" : "none");

const GROWTH: { readonly [It in Kind as It["$case"]]: Rule<It["value"]> } = {
  RegisterJob: "adds",
  RegisterCopy: "adds",
  RevertJob: "adds",
  DispatchJob: "adds",
  LaunchPeriodic: "adds",
  UpsertNamespaces: "adds",
  QueueWrite: "adds",
  ScaleJob({ Namespace, JobID, Group, Count }, view) {
    const job = view.jobs.get(Namespace, JobID)?.job;
    return addsIf(Count === undefined || Count > ((job && groupOf(job, Group))?.Count ?? 0));
  },
  // A tagged version is never dropped.
  TagJobVersion: ({ Remove }) => addsIf(!Remove),
  WriteVariable: ({ Delete }) => addsIf(!Delete),
  MergeVariable: ({ Variable }) => addsIf(Variable !== undefined),
  LockVariable({ Operation, Variable }, view) {
    if (Operation !== "acquire") return "none";
    return Variable && view.variables.get(Variable.Namespace, Variable.Path) ? "essential" : "adds";
  },
  // A node brings its pool along.
  UpsertNodePools: ({ OnlyNew }) => (OnlyNew ? "essential" : "adds"),
  RegisterNode: ({ Node }, view) => (Node && view.nodes.get(Node.ID) ? "none" : "essential"),
  ChangeAcl({ Put }) {
    if (Put === undefined) return "none";
    const { Tokens, OneTimeTokens, Revisions: _, ...rules } = Put;
    if (Object.values(rules).some((it) => it.length > 0)) return "adds";
    return Tokens.length + OneTimeTokens.length > 0 ? "essential" : "none";
  },

  AdmitAllocation: "none",
  AdvanceDeployments: "none",
  ApplyPlan: "none",
  Barrier: "none",
  CastVote: "none",
  ClaimLease: "none",
  CollectGarbage: "none",
  CommandPiece: "none",
  CompleteDrains: "none",
  DeleteEvaluations: "none",
  DeleteNamespaces: "none",
  DeleteNodePools: "none",
  DeregisterJob: "none",
  DeregisterNodes: "none",
  DeregisterService: "none",
  EvaluateJob: "none",
  EvaluateNode: "none",
  ExpireVariableLocks: "none",
  FailDeployment: "none",
  MigrateAllocations: "none",
  MoveDeployment: "none",
  MoveQueuedWrite: "none",
  OweAgain: "none",
  PauseDeployment: "none",
  PromoteDeployment: "none",
  RaiseLogVersion: "none",
  StepTime: "none",
  ReconcileSummaries: "none",
  RefuseQueuedWrite: "none",
  ReleaseLease: "none",
  ReportAllocations: "none",
  RestoreCounts: "none",
  SetAllocationHealth: "none",
  SetAutopilotConfiguration: "none",
  SetFailovers: "none",
  SetJobStability: "none",
  SetSchedulerConfiguration: "none",
  SettleCopies: "none",
  StopAllocation: "none",
  StopCopy: "none",
  UnblockDeployment: "none",
  UpdateAllocations: "none",
  UpdateLease: "none",
  UpdateNodeDrain: "none",
  UpdateNodeEligibility: "none",
  UpdateNodeStatus: "none",
  UpdateRegion: "none",
  UpsertEvaluations: "none",
};

export function growthOf({ $case, value }: Kind, view: StateView): Growth {
  const rule = GROWTH[$case] as Rule<Kind["value"]>;
  return typeof rule === "string" ? rule : rule(value, view);
}
