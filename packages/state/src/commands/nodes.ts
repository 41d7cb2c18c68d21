import { ALLOCATION_DESCRIPTIONS, computedClass, SECOND } from "@steppe/model";
import type {
  DeregisterNodes,
  EvaluateNode,
  Node,
  Outcome,
  RegisterNode,
  UpdateNodeEligibility,
  UpdateNodeStatus,
} from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import { NodeEvaluations } from "./evaluate-nodes.ts";
import { termPassed } from "./lease.ts";
import { loseIfAbandoned } from "./lost-allocations.ts";
import { withEvent } from "./node-events.ts";
import { whyKeptOut } from "./purged-nodes.ts";

/** Adds a node, or updates it from its agent's new registration. A node's secret ID can never change. */
export function registerNode(state: State, step: Step, command: RegisterNode): Outcome {
  const node = command.Node;
  if (node === undefined || node.ID === "") return refuse(step, "invalid", "missing node ID");
  const before = state.nodes.get(node.ID);
  if (before !== undefined && before.SecretID !== node.SecretID) {
    return refuse(step, "refused", "node secret ID does not match. Not registering node.");
  }
  const keptOut = whyKeptOut(state, command);
  if (keptOut !== undefined) return refuse(step, "unauthenticated", keptOut);
  const isUnadmitted = state.purgedNodes.delete(node.ID) && command.IntroducedIndex === undefined;
  const first = isUnadmitted
    ? { eligibility: "ineligible", event: "Node registered as ineligible, because it was purged" }
    : { eligibility: node.SchedulingEligibility || "eligible", event: "Node registered" };
  const stored = withEvent(
    {
      ...node,
      Status: "ready",
      SchedulingEligibility: before?.SchedulingEligibility || first.eligibility,
      DrainStrategy: before?.DrainStrategy,
      Drain: before?.Drain ?? false,
      LastDrain: before?.LastDrain,
      Events: before?.Events ?? [],
      ComputedClass: "",
      CreateIndex: before?.CreateIndex ?? step.index,
      ModifyIndex: step.index,
      StatusUpdatedAt: Math.floor(step.time / SECOND),
    },
    step,
    before === undefined ? first.event : "Node re-registered",
  );
  stored.ComputedClass = computedClass(stored);
  state.putNode(step, stored);
  const evaluations = new NodeEvaluations(state, step).systemJobsAfter(before, stored);
  if (before !== undefined && before.Status !== "ready") evaluations.jobsOn([stored]);
  return done(step, evaluations.outcome());
}

export function deregisterNodes(state: State, step: Step, command: DeregisterNodes): Outcome {
  const nodes = known(state, command.NodeIDs);
  if (nodes.length < command.NodeIDs.length) return refuse(step, "refused", "node not found");
  // A purge gives system jobs nothing new to place, so only the jobs with allocations on the nodes are evaluated.
  const evaluations = new NodeEvaluations(state, step).jobsOn(nodes);
  for (const node of nodes) {
    for (const allocation of state.nodes.allocationsOf(node.ID)) markLost(state, step, allocation);
    state.removeNode(step, node.ID);
    loseAbandoned(state, step, node);
    if (logSupports(state.logVersion, "purgedNodes")) {
      state.purgedNodes.set(node.ID, { ID: node.ID, SecretID: node.SecretID, Index: step.index });
    }
  }
  return done(step, evaluations.outcome());
}

/** Sets the status of nodes, and creates one evaluation for each affected job. */
export function updateNodeStatus(state: State, step: Step, command: UpdateNodeStatus): Outcome {
  if (command.Term !== 0 && termPassed(state, command.Term))
    return refuse(step, "stale-term", "the lease term has passed");
  const changed = known(state, command.NodeIDs)
    .filter((node) => node.Status !== command.Status)
    .map((node) => {
      const next = withEvent({ ...node, Status: command.Status, ModifyIndex: step.index }, step, command.Message);
      next.StatusUpdatedAt = Math.floor(step.time / SECOND);
      if (command.Status === "down" || command.Status === "disconnected") next.LastMissedHeartbeatIndex = step.index;
      else if (command.Status === "ready") next.LastMissedHeartbeatIndex = 0;
      state.putNode(step, next);
      loseAbandoned(state, step, next);
      return { node, next };
    });
  const evaluations = new NodeEvaluations(state, step).jobsOn(changed.map(({ next }) => next));
  for (const { node, next } of changed) evaluations.systemJobsAfter(node, next);
  return done(step, evaluations.outcome());
}

export function updateNodeEligibility(state: State, step: Step, command: UpdateNodeEligibility): Outcome {
  const node = state.nodes.get(command.NodeID);
  if (node === undefined) return refuse(step, "refused", "node not found");
  if (node.SchedulingEligibility === command.Eligibility) return done(step);
  if (node.Drain && command.Eligibility === "eligible") {
    return refuse(step, "refused", "can not set node's scheduling eligibility to eligible while it is draining");
  }
  const message = `Node marked as ${command.Eligibility} for scheduling`;
  const next = withEvent(
    { ...node, SchedulingEligibility: command.Eligibility, ModifyIndex: step.index },
    step,
    message,
  );
  state.putNode(step, next);
  return done(step, new NodeEvaluations(state, step).systemJobsAfter(node, next).outcome());
}

/** Evaluates the jobs with live allocations on the node, and all system jobs. */
export function evaluateNode(state: State, step: Step, { NodeID }: EvaluateNode): Outcome {
  const node = state.nodes.get(NodeID);
  if (node === undefined) return refuse(step, "refused", "node not found");
  return done(step, new NodeEvaluations(state, step).jobsOn([node]).systemJobs(node).outcome());
}

/** Marks a live allocation of a purged node as lost, since no agent will report its end. */
function markLost(state: State, step: Step, allocation: AllocationState): void {
  if (allocation.terminal) return;
  state.changeAllocation(step, allocation, true, (it) => {
    it.DesiredStatus = "stop";
    it.amend({ DesiredDescription: ALLOCATION_DESCRIPTIONS.lost });
    it.ClientStatus = "lost";
  });
}

function loseAbandoned(state: State, step: Step, node: Node): void {
  for (const allocation of state.nodes.allocationsOf(node.ID)) loseIfAbandoned(state, step, allocation);
}

function known(state: State, ids: readonly string[]): Node[] {
  return ids.map((id) => state.nodes.get(id)).filter((node) => node !== undefined);
}
