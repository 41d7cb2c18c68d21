// Decides what a simulated node reports about an allocation. Pure.
import { setOwn } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type Job, TaskGroup, type TaskState } from "@steppe/proto";
import { clientStatus, isTerminal } from "../alloc/client-status.ts";
import { healthRules, verdictWithoutRules } from "../alloc/health.ts";
import { becomesHealthy, type Phase, playThrough } from "./playthrough.ts";

/** A status report without its timestamps. */
export interface Standing {
  readonly states: ReadonlyMap<string, TaskState>;
  readonly healthy: boolean | undefined;
  /** A cache key, equal for values that produce the same report. */
  readonly key: string;
}

/**
 * How the allocations of one task group and job version behave. To stay cheap, a node reports each allocation only
 * twice: at the start, with its longest running phase and its eventual health, and at the end.
 */
export interface GroupBehaviour {
  readonly running: Standing;
  /** Undefined if the allocation runs until it is stopped. */
  readonly runForMs: number | undefined;
  readonly ended: Standing;
  readonly stopped: Standing;
}

export const WITHOUT_TASKS: Standing = standing(new Map());

export function groupBehaviour(job: Job, groupName: string, inDeployment: boolean): GroupBehaviour {
  const group = job.TaskGroups.find(({ Name }) => Name === groupName) ?? TaskGroup.create();
  const phases = playThrough(job.Type, group);
  const last = phases.at(-1) as Phase;
  const runs = ({ states }: Phase) => clientStatus([...states.values()]).status === "running";
  const lengthMs = ({ fromMs, untilMs }: Phase) => untilMs - fromMs;
  const [longest = last] = phases.filter(runs).sort((a, b) => lengthMs(b) - lengthMs(a));
  const rules = healthRules(job.Type, group, inDeployment);
  const healthy = rules
    ? becomesHealthy(rules, group, phases)
    : verdictWithoutRules(job.Type, inDeployment, last.states);
  return {
    running: standing(longest.states, healthy),
    runForMs: runs(last) ? undefined : last.fromMs,
    ended: standing(last.states),
    stopped: standing(new Map([...longest.states].map(([name, state]) => [name, { ...state, State: "dead" }]))),
  };
}

function standing(states: Standing["states"], healthy?: boolean): Standing {
  const tasks = [...states].map(([name, { State, Failed, StartedAt }]) => [name, State, Failed, StartedAt !== 0]);
  return { states, healthy, key: JSON.stringify([healthy, tasks]) };
}

export type Move = "run" | "stop" | "resume" | "report" | "none";

/**
 * If the servers already list the allocation as running, it is reported again only when a deployment waits for its
 * health. Otherwise the move is `resume`, which only schedules the allocation's end.
 */
export function decideMove(assigned: AssignedAllocation): Move {
  const { DesiredStatus, ClientStatus, DeploymentID, DeploymentStatus } = assigned;
  if (isTerminal(ClientStatus)) return "none";
  if (DesiredStatus !== "run") return "stop";
  if (ClientStatus !== "running") return "run";
  return DeploymentID !== "" && DeploymentStatus?.Healthy === undefined ? "report" : "resume";
}

/** The sender adds the allocation's ID. */
export function updateOf({ states, healthy }: Standing, startedNs: number, nowNs: number): AllocationUpdate {
  const { status, description } = clientStatus([...states.values()]);
  const update = AllocationUpdate.create({ ClientStatus: status, ClientDescription: description });
  for (const [task, state] of states) {
    const StartedAt = state.StartedAt === 0 ? 0 : startedNs;
    setOwn(update.TaskStates, task, { ...state, StartedAt, FinishedAt: state.State === "dead" ? nowNs : 0 });
  }
  if (healthy !== undefined) {
    update.DeploymentStatus = { Healthy: healthy, Timestamp: nowNs, Canary: false, ModifyIndex: 0 };
  }
  return update;
}
