// Draws the tasks of a group, and gives each a behaviour that leads to the wanted ending.
import type { SeededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { drawTaskValues, type Scope, some } from "./draw-values.ts";
import {
  type Behaviour,
  type Ending,
  type GroupTasks,
  isSidecar,
  type Restart,
  type Role,
  type TaskPlan,
} from "./plan.ts";

const NAMES: Readonly<Record<Role, readonly string[]>> = {
  main: ["web", "api-server", "worker.v2"],
  prestart: ["init", "db-migrate"],
  "prestart sidecar": ["proxy", "log.shipper"],
  poststart: ["warm-up", "notify"],
  "poststart sidecar": ["metrics", "cert_watcher"],
  poststop: ["clean-up", "report.end"],
};
const HOOKS = Object.keys(NAMES).filter((role) => role !== "main") as Role[];

export interface Wanted {
  readonly ending: Ending;
  readonly isBatch: boolean;
  /** Whether a prestart task may be the one that fails, so that the main tasks never start. */
  readonly mayFailEarly: boolean;
  /** Nomad skips a poststop task if the servers change the failed allocation first, which is a race. */
  readonly mayHavePoststop: boolean;
}

export function drawTasks(random: SeededRandom, scope: Scope, wanted: Wanted): GroupTasks {
  const { ending, isBatch } = wanted;
  const roles = drawRoles(random, wanted);
  const restart = drawRestart(random);
  const leader =
    ending === "leader ends" || (["stopped", "task fails"].includes(ending) && random.chance(0.3)) ? 0 : -1;
  const suspects = [...roles.keys()].filter((n) => mayEndGroup(roles[n] as Role, wanted));
  const decisive = ending === "leader ends" ? leader : suspects.length > 0 ? random.pick(suspects) : -1;
  const firstName = random.below(3);
  const tasks = roles.map((role, n): TaskPlan => {
    const own = random.chance(0.3) ? drawRestart(random) : undefined;
    const lasts = isSidecar({ role }) || (role === "main" && !isBatch);
    const fails = n === decisive && ending.endsWith("fails");
    const mayRestart = !fails && !(role === "poststop" && ending === "task fails");
    const failures = mayRestart && random.chance(0.25) ? random.below((own ?? restart).attempts + 1) : 0;
    const waitsOutInterval = failures === 2 && random.chance(0.3);
    return {
      name: NAMES[role][(firstName + n) % NAMES[role].length] as string,
      role,
      isLeader: n === leader,
      failures,
      behaviour: n === decisive ? decisiveBehaviour(ending) : drawBehaviour(random, role, ending),
      // A task that is meant to last fails by ending at all.
      exitCode: fails ? random.pick(lasts ? [0, 3] : [3]) : 0,
      restart: waitsOutInterval ? { attempts: 1, delayMs: 0, mode: "delay" } : own,
      shutdownDelayMs: random.pick([0, 0, 0, 400]),
      killSignal: random.pick([undefined, "SIGTERM"]),
      ...drawTaskValues(random.child(`values ${n}`), scope, lasts && !isBatch && random.chance(0.3)),
    };
  });
  return { ending, restart, shutdownDelayMs: random.pick([0, 0, 700]), tasks };
}

function drawRoles(random: SeededRandom, { ending, mayHavePoststop }: Wanted): Role[] {
  const hooks = new Set(some(random, HOOKS, 0.25));
  if (!mayHavePoststop) hooks.delete("poststop");
  if (ending === "poststop fails") hooks.add("poststop");
  if (ending === "stuck") hooks.add("prestart");
  const mains: Role[] = random.chance(ending === "leader ends" ? 0.7 : 0.25) ? ["main", "main"] : ["main"];
  return [...mains, ...hooks];
}

function drawRestart(random: SeededRandom): Restart {
  return { attempts: random.below(3), delayMs: random.pick([0, 300]), mode: "fail" };
}

function mayEndGroup(role: Role, { ending, mayFailEarly }: Wanted): boolean {
  if (ending === "stuck") return role === "prestart";
  if (ending === "poststop fails") return role === "poststop";
  return ending === "task fails" && role !== "poststop" && (role !== "prestart" || mayFailEarly);
}

function decisiveBehaviour(ending: Ending): Behaviour {
  return ending === "stuck" ? "stay" : "cued";
}

function drawBehaviour(random: SeededRandom, role: Role, ending: Ending): Behaviour {
  const mainsEnd = ending === "mains end" || ending === "poststop fails";
  if (role === "main") return mainsEnd ? "cued" : "stay";
  if (role === "poststart") return random.pick(["brief", mainsEnd ? "outlast" : "stay"]);
  return isSidecar({ role }) ? "stay" : "brief";
}
