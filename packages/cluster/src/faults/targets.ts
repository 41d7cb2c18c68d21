// Which processes an operation acts on. An operation that would act on none is rejected.
import { didYouMean } from "@steppe/model/did-you-mean";
import type { ClusterProcess } from "../process.ts";
import { OPERATIONS, type Operation } from "./operations.ts";

type Named = Pick<ClusterProcess, "id" | "region" | "role">;

/** One process by its ID, or all processes of a region. Throws if there is no such process or region. */
export function processesNamed<P extends Named>(all: readonly P[], name: string): readonly P[] {
  const [region = ""] = name.split("/", 1);
  const inRegion = all.filter((it) => it.region === region);
  const named = inRegion.filter(({ id }) => name === region || name === id);
  if (named.length > 0) return named;
  const [noun, typed, known] =
    inRegion.length === 0
      ? ["region", region, all.map((it) => it.region)]
      : ["part", name, inRegion.map(({ id }) => id)];
  throw new Error(
    `unknown ${noun} ${typed}: expected one of ${[...new Set(known)].join(", ")}${didYouMean(typed, known)}`,
  );
}

/** Selects by name and role, which never change. Throws if that leaves no process. */
export function processesTargeted<P extends Named>(all: readonly P[], operation: Operation): readonly P[] {
  if (!("target" in operation)) return [];
  const { kind, target } = operation;
  const { roles, scope } = OPERATIONS[kind];
  if (scope === "region" && target.includes("/"))
    throw new Error(`${kind} applies to a whole region, not to ${target}`);
  const named = (name: string): readonly P[] => (name === "*" && scope === "links" ? all : processesNamed(all, name));
  if ("from" in operation) named(operation.from);
  const targeted = named(target).filter(({ role }) => roles?.includes(role) ?? true);
  if (targeted.length === 0) throw new Error(`${kind} does not apply to ${target}, only to a ${anyOf(roles ?? [])}`);
  return targeted;
}

/**
 * Those of the targeted processes whose state allows it, and those that prevent it. `pause eu` skips a server that was
 * killed, unless that leaves nothing to pause.
 */
export function splitByState<P extends Pick<ClusterProcess, "state">>(
  targeted: readonly P[],
  { kind }: Operation,
): [allowed: P[], blocking: P[]] {
  const { states, isDestructive } = OPERATIONS[kind];
  const allowed = targeted.filter(({ state }) => states?.includes(state) ?? true);
  return [allowed, isDestructive || allowed.length === 0 ? targeted.filter((it) => !allowed.includes(it)) : []];
}

/** Returns the first list of `splitByState`, or throws for the second. */
export function processesInState(targeted: readonly ClusterProcess[], operation: Operation): ClusterProcess[] {
  const [allowed, blocking] = splitByState(targeted, operation);
  if (blocking.length === 0 || !("target" in operation)) return allowed;
  const states = anyOf(OPERATIONS[operation.kind].states ?? []);
  const actual = blocking.map(({ id, state }) => `${id} is ${state}`).join(", ");
  throw new Error(`cannot ${operation.kind} ${operation.target}: it must be ${states}, but ${actual}`);
}

function anyOf(words: readonly string[]): string {
  return new Intl.ListFormat("en", { type: "disjunction" }).format(words);
}
