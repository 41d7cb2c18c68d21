// Draws a sequence of calls from a seed. No call depends on an earlier one, so any part of a sequence can be played.
import { type SeededRandom, seededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { EDITS, type Field, GROUPS, isBatch, isOnEveryNode, type JobSpec, KINDS, type Kind, typeOf } from "./jobs.ts";

/** `back` counts versions back from the newest. */
export type Action =
  | { readonly name: "register"; readonly spec: JobSpec }
  | { readonly name: "edit"; readonly field: Field; readonly n: number }
  | { readonly name: "scale"; readonly group: string; readonly count: number }
  | { readonly name: "tag"; readonly tag: string; readonly back: number }
  | { readonly name: "untag"; readonly tag: string }
  | { readonly name: "revert"; readonly back: number }
  | { readonly name: "mark"; readonly stable: boolean; readonly back: number }
  | { readonly name: "evaluate"; readonly force: boolean }
  | { readonly name: "dispatch"; readonly token: string }
  | { readonly name: "stop" | "purge" | "promote" | "fail" | "launch" }
  | { readonly name: "start" }
  | { readonly name: "collect" };

export type Call = Action & {
  /** Steppe gets the call through its other region. */
  readonly forwarded: boolean;
  /** The call is for the newest launched or dispatched job, if there is one. */
  readonly onChild?: true;
};

type Name = Action["name"];

const WEIGHTS = {
  register: 6,
  edit: 8,
  stop: 3,
  purge: 1,
  start: 3,
  scale: 4,
  tag: 1,
  untag: 1,
  revert: 3,
  mark: 1,
  evaluate: 2,
  collect: 3,
};
const FOR_CHILDREN: readonly Name[] = ["stop", "purge", "start", "scale", "evaluate"];
/** Services have the most to get wrong. */
const DRAWN_KINDS: readonly Kind[] = ["service", "service", "service", "service", "system", "batch", ...KINDS];

export function drawSequence(seed: number): Call[] {
  const random = seededRandom(`sequence ${seed}`);
  const length = 10 + random.below(21);
  const calls: Call[] = [];
  let spec = drawSpec(random, random.pick(DRAWN_KINDS));
  const add = (action: Action) => {
    const onChild = spec.kind.includes(" ") && FOR_CHILDREN.includes(action.name) && random.chance(0.3);
    calls.push({ ...action, forwarded: random.chance(0.5), ...(onChild && { onChild }) });
  };
  add({ name: "register", spec });
  while (calls.length < length) {
    const last = calls.at(-1) as Call;
    const mayBeGone = (last.name === "purge" && !last.onChild) || last.name === "collect";
    const name =
      mayBeGone && random.chance(last.name === "purge" ? 0.9 : 0.4) ? "register" : drawName(random, spec.kind);
    if (name !== "register") add(drawAction(random, name, spec.kind));
    else if (last.name === "purge" && random.chance(0.3)) {
      spec = drawSpec(random, random.pick(DRAWN_KINDS));
      add({ name, spec });
    } else {
      // The same file again, as a retried pipeline sends it; the next release; or rarely a job of another kind.
      const other = drawSpec(random, random.chance(0.05) ? random.pick(KINDS) : spec.kind);
      const next = random.chance(0.3) ? spec : other;
      if (next.kind === spec.kind) spec = next;
      add({ name, spec: next });
    }
  }
  return calls;
}

function drawName(random: SeededRandom, kind: Kind): Name {
  const weights: Record<string, number> = {
    ...WEIGHTS,
    ...(!isBatch(kind) && { promote: 4, fail: 2 }),
    launch: kind.startsWith("periodic") ? 10 : 0.2,
    dispatch: kind.startsWith("parameterized") ? 10 : 0.2,
  };
  const entries = Object.entries(weights);
  let rest = random.between(
    0,
    Object.values(weights).reduce((sum, it) => sum + it),
  );
  for (const [name, weight] of entries) {
    rest -= weight;
    if (rest < 0) return name as Name;
  }
  return "register";
}

function drawAction(random: SeededRandom, name: Exclude<Name, "register">, kind: Kind): Action {
  const tag = random.pick(["golden", "golden", "last"]);
  switch (name) {
    case "edit":
      return {
        name,
        field: random.chance(0.1) ? "Stop" : (random.pick(Object.keys(EDITS)) as Field),
        n: random.below(4),
      };
    case "scale":
      return { name, group: GROUPS[random.chance(0.8) ? 0 : 1], count: drawCount(random, kind) };
    case "tag":
      return { name, tag, back: random.below(3) };
    case "untag":
      return { name, tag };
    case "revert":
      return { name, back: random.pick([0, 1, 1, 1, 2, 2, 3, 4, 6]) };
    case "mark":
      return { name, stable: random.chance(0.6), back: random.pick([0, 0, 0, 1]) };
    case "evaluate":
      return { name, force: random.chance(0.5) };
    case "dispatch":
      return { name, token: random.pick(["", "", "first", "second"]) };
    default:
      return { name };
  }
}

function drawCount(random: SeededRandom, kind: Kind): number {
  return random.pick(isOnEveryNode(typeOf(kind)) ? [0, 1, 1, 1] : [0, 1, 1, 2, 2, 3, 3]);
}

function drawSpec(random: SeededRandom, kind: Kind): JobSpec {
  const canaries = random.chance(0.3);
  return {
    kind,
    counts: GROUPS.slice(0, random.chance(0.25) ? 2 : 1).map(() => drawCount(random, kind)),
    behaviour: random.chance(0.2) ? "fails" : isBatch(kind) && random.chance(0.6) ? "completes" : "runs",
    release: random.below(3),
    rescheduling: random.pick(["never", "never", "never", "later", "later", "once"] as const),
    update: {
      MaxParallel: random.pick([1, 1, 2, 3]),
      Canary: canaries ? random.pick(kind === "system" ? [50, 100] : [1, 1, 2]) : 0,
      AutoRevert: random.chance(0.4),
      AutoPromote: canaries && random.chance(0.3),
      HealthCheck: random.chance(0.15) ? "manual" : "task_states",
    },
    stop: random.chance(0.05),
  };
}
