import type { CommandName } from "@steppe/state";

export type EventTopicName = "Job" | "Evaluation" | "Allocation" | "Deployment" | "Node";

/** The event type for the changes of each command. */
const BY_COMMAND: { readonly [Case in CommandName]?: string } = {
  RegisterJob: "JobRegistered",
  RegisterCopy: "JobRegistered",
  DeregisterJob: "JobDeregistered",
  StopCopy: "JobDeregistered",
  EvaluateJob: "EvaluationUpdated",
  LaunchPeriodic: "JobRegistered",
  RevertJob: "JobRegistered",
  SetJobStability: "JobRegistered",
  UpsertEvaluations: "EvaluationUpdated",
  ApplyPlan: "PlanResult",
  RegisterNode: "NodeRegistration",
  DeregisterNodes: "NodeDeregistration",
  UpdateNodeStatus: "NodeStreamEvent",
  UpdateNodeEligibility: "NodeDrain",
  UpdateNodeDrain: "NodeDrain",
  CompleteDrains: "NodeDrain",
  SetFailovers: "EvaluationUpdated",
  EvaluateNode: "EvaluationUpdated",
  MigrateAllocations: "AllocationUpdateDesiredStatus",
  UpdateAllocations: "AllocationUpdated",
  ReportAllocations: "AllocationUpdated",
  PromoteDeployment: "DeploymentPromotion",
  PauseDeployment: "DeploymentStatusUpdate",
  FailDeployment: "DeploymentStatusUpdate",
  UnblockDeployment: "DeploymentStatusUpdate",
  AdvanceDeployments: "DeploymentStatusUpdate",
  SetAllocationHealth: "DeploymentAllocHealth",
};

/** The event type for the changes of any other command. */
const BY_TOPIC: Readonly<Record<EventTopicName, string>> = {
  Job: "JobRegistered",
  Evaluation: "EvaluationUpdated",
  Allocation: "AllocationUpdated",
  Deployment: "DeploymentStatusUpdate",
  Node: "NodeStreamEvent",
};

/** These have no type of their own, and delete or stop some of the objects that they change. */
const DEREGISTERING: readonly CommandName[] = ["CollectGarbage", "UpdateLease"];

const DEREGISTRATIONS: { readonly [Topic in EventTopicName]?: string } = {
  Job: "JobDeregistered",
  Node: "NodeDeregistration",
};

/**
 * The types of the events for an object that `causes` changed in one entry. As in Nomad, all changes of a command have
 * that command's type, even in other topics: the event for a job that a plan set running is a `PlanResult`.
 */
export function eventTypes(topic: EventTopicName, causes: readonly CommandName[], hasEnded = false): Set<string> {
  const typeOf = (cause: CommandName) =>
    hasEnded && DEREGISTERING.includes(cause) ? DEREGISTRATIONS[topic] : BY_COMMAND[cause];
  return new Set(causes.map((cause) => typeOf(cause) ?? BY_TOPIC[topic]));
}
