// Which parts an operation acts on. An operation that would act on none is refused.
import { OPERATIONS, type Operation } from "./operations.ts";
import type { Part } from "./part.ts";

interface Named<P> {
  readonly parts: readonly P[];
  /** Throws when there is no such part or region. */
  partsOf(name: string): readonly P[];
}

/** By name and role, which never change. */
export function partsTargeted<P extends Pick<Part, "role">>(cluster: Named<P>, operation: Operation): readonly P[] {
  if (!("target" in operation)) return [];
  const { kind, target } = operation;
  const { roles, rules, drains } = OPERATIONS[kind];
  if (drains !== undefined && target.includes("/"))
    throw new Error(`${kind} applies to a whole region, not to ${target}`);
  const partsOf = (name: string): readonly P[] =>
    name === "*" && rules !== undefined ? cluster.parts : cluster.partsOf(name);
  if ("from" in operation) partsOf(operation.from);
  const parts = partsOf(target).filter(({ role }) => roles?.includes(role) ?? true);
  if (parts.length === 0) throw new Error(`${kind} does not apply to ${target}, only to a ${anyOf(roles ?? [])}`);
  return parts;
}

/** Those of the targeted parts whose state allows it: `pause eu` passes over a server that was killed. */
export function partsInState(targeted: readonly Part[], operation: Operation): readonly Part[] {
  const { states, isDestructive } = OPERATIONS[operation.kind];
  if (states === undefined || !("target" in operation)) return targeted;
  const parts = targeted.filter(({ state }) => states.includes(state));
  if (isDestructive ? parts.length === targeted.length : parts.length > 0) return parts;
  const others = targeted.filter((part) => !parts.includes(part)).map(({ id, state }) => `${id} is ${state}`);
  throw new Error(
    `cannot ${operation.kind} ${operation.target}: it must be ${anyOf(states)}, but ${others.join(", ")}`,
  );
}

function anyOf(words: readonly string[]): string {
  return new Intl.ListFormat("en", { type: "disjunction" }).format(words);
}
