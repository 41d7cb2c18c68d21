import type { Command } from "@steppe/proto";

export type EventTopicName = "Job" | "Evaluation" | "Allocation" | "Deployment" | "Node";

type Kind = NonNullable<Command["Kind"]>;

/** The event type for the changes of each command. */
const BY_COMMAND: { readonly [Case in Kind["$case"]]?: string } = {
  RegisterJob: "JobRegistered",
  DeregisterJob: "JobDeregistered",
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

/** The fallback event type, if no command of the log entry provides one. */
const BY_TOPIC: Readonly<Record<EventTopicName, string>> = {
  Job: "JobRegistered",
  Evaluation: "EvaluationUpdated",
  Allocation: "AllocationUpdated",
  Deployment: "DeploymentStatusUpdate",
  Node: "NodeStreamEvent",
};

/** Each topic's event types in order of preference, for an entry that has several commands. */
const MADE_FOR: Readonly<Record<EventTopicName, readonly string[]>> = {
  Job: ["JobRegistered"],
  Evaluation: ["EvaluationUpdated", "JobRegistered", "JobDeregistered"],
  Allocation: ["PlanResult", "AllocationUpdated", "AllocationUpdateDesiredStatus"],
  Deployment: ["DeploymentStatusUpdate", "DeploymentPromotion", "DeploymentAllocHealth", "PlanResult"],
  Node: ["NodeRegistration", "NodeDrain", "NodeStreamEvent"],
};

const DEREGISTRATIONS: { readonly [Topic in EventTopicName]?: string } = {
  Job: "JobDeregistered",
  Node: "NodeDeregistration",
};

/**
 * Chooses the event type of an entry's changes, by topic. As in Nomad, all changes of one command have that command's
 * type, even in other topics: the event for a job that a plan set running is a `PlanResult`. If the entry has
 * several commands, `MADE_FOR` picks one type per topic.
 */
export function eventTypes(commands: readonly Command[]): (topic: EventTopicName, isDeregistered?: boolean) => string {
  const names = [...new Set(commands.flatMap(({ Kind: kind }) => (kind && BY_COMMAND[kind.$case]) ?? []))];
  return (topic, isDeregistered) => {
    // Concurrent writes share an entry, so use a deregistration's type only for the deregistered job or node.
    const deregistration = names.find((name) => name === DEREGISTRATIONS[topic]);
    if (isDeregistered && deregistration !== undefined) return deregistration;
    return (
      MADE_FOR[topic].find((name) => names.includes(name)) ??
      names.find((name) => name !== deregistration) ??
      BY_TOPIC[topic]
    );
  };
}
