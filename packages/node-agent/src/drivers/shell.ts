// Passing a task's text through /bin/sh unchanged.
import type { Variables } from "./interpolate.ts";

/** Whether a shell passes on a variable of this name. It drops names such as `a.b`, which other programs accept. */
export function isShellName(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name);
}

export interface Launch {
  readonly line: readonly string[];
  readonly env: Variables;
}

/**
 * Preserves the variables that a shell would drop, by passing them under temporary names and restoring them just before
 * the command. Passing them as arguments would expose them in `ps`.
 */
export function keepingAllVariables({ line, env }: Launch): Launch {
  const dropped = Object.entries(env).filter(([name]) => !isShellName(name));
  if (dropped.length === 0) return { line, env };
  const carriers = dropped.map(([name, value], n) => [`STEPPE_CARRIED_${n}`, `${name}=${value}`] as const);
  const unset = carriers.map(([name]) => `-u ${name}`).join(" ");
  const set = carriers.map(([name]) => `"$${name}"`).join(" ");
  return {
    line: ["/bin/sh", "-c", `exec /usr/bin/env ${unset} -- ${set} "$@"`, "sh", ...line],
    env: { ...env, ...Object.fromEntries(carriers) },
  };
}
