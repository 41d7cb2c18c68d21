// What a simulated node says of an allocation. Pure.
import { setOwn } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type Job, TaskGroup, type TaskState } from "@steppe/proto";
import { clientStatus, isTerminal } from "../runner/client-status.ts";
import { healthRules } from "../runner/health.ts";
import { becomesHealthy, type Phase, playThrough } from "./playthrough.ts";

/** A report without its times. */
export interface Standing {
  readonly states: ReadonlyMap<string, TaskState>;
  readonly healthy: boolean | undefined;
  /** The same for standings that make the same report. */
  readonly key: string;
}

/**
 * How the allocations of one group of one job version behave. To stay cheap, a node reports each only twice: at once as
 * it is for most of its life, with the health that it would reach, and at its end.
 */
export interface GroupBehaviour {
  readonly running: Standing;
  /** Undefined: until stopped. */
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
  return {
    running: standing(longest.states, rules && becomesHealthy(rules, group, phases)),
    runForMs: runs(last) ? undefined : last.fromMs,
    ended: standing(last.states),
    stopped: standing(new Map([...longest.states].map(([name, state]) => [name, { ...state, State: "dead" }]))),
  };
}

function standing(states: Standing["states"], healthy?: boolean): Standing {
  const tasks = [...states].map(([name, { State, Failed, StartedAt }]) => [name, State, Failed, StartedAt !== 0]);
  return { states, healthy, key: JSON.stringify([healthy, tasks]) };
}

export type Move = "run" | "stop" | "resume" | "tell" | "none";

/**
 * `resume`: it runs already as far as the servers know; only its end is to be watched. `tell`: the
 * same, but a deployment waits to hear how it fares.
 */
export function decideMove(assigned: AssignedAllocation): Move {
  const { DesiredStatus, ClientStatus, DeploymentID, DeploymentStatus } = assigned;
  if (isTerminal(ClientStatus)) return "none";
  if (DesiredStatus !== "run") return "stop";
  if (ClientStatus !== "running") return "run";
  return DeploymentID !== "" && DeploymentStatus?.Healthy === undefined ? "tell" : "resume";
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
