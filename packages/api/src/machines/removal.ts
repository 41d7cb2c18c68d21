// Which machine an operator means, and whether its region can do without it. Pure.
import { quote, SteppeError } from "@steppe/model";
import type { Machine } from "@steppe/proto";

/** A removal cannot be undone, and a mistyped name such as `db` must not match the start of an ID. */
const PREFIX_MIN = 4;

/** A server has this name in the member list too. */
export function fullName({ Name, Region }: Machine): string {
  return `${Name}.${Region}`;
}

/** A removed machine is found only if no other matches, so that a removal can be repeated. */
export function findMachine(machines: readonly Machine[], wanted: string): Machine {
  // A machine chooses its name, and could take the ID of another.
  const exact = machines.find(({ ID }) => ID === wanted);
  if (exact !== undefined) return exact;
  const matching = machines.filter(
    (it) => it.Name === wanted || fullName(it) === wanted || (wanted.length >= PREFIX_MIN && it.ID.startsWith(wanted)),
  );
  const members = matching.filter(({ RemoveTime }) => RemoveTime === 0);
  if (members.length > 1) {
    const candidates = members.map((it) => `\n  ${it.ID}  ${it.Role} ${fullName(it)}`).join("");
    throw new SteppeError("invalid", `${quote(wanted)} matches several machines; give the ID of one:${candidates}`);
  }
  const found = members[0] ?? matching.sort((a, b) => b.RemoveTime - a.RemoveTime)[0];
  if (found !== undefined) return found;
  const text = `no machine has the name ${quote(wanted)}, or an ID that begins so (give at least ${PREFIX_MIN} characters)`;
  throw new SteppeError("not-found", text);
}

export interface RegionServers {
  /** Those on the roster. */
  readonly servers: readonly Machine[];
  /** How many it is to have. Its log may still count one that was removed. */
  readonly size: number;
  /** The full names of those that are seen to run. */
  readonly alive: readonly string[];
}

/** Why the region needs one of its servers; undefined if it does not. */
export function whyNeeded(server: Machine, { servers, size, alive }: RegionServers): string | undefined {
  const [name, { Region }] = [fullName(server), server];
  if (servers.length === 1) return `${name} is the last server of region ${Region}, and has the region's data`;
  if (!alive.includes(name)) return undefined;
  const others = servers.filter((it) => it.ID !== server.ID && alive.includes(fullName(it))).length;
  const count = Math.max(size, servers.length);
  if (others > count / 2) return undefined;
  return `without ${name}, region ${Region} has no majority: ${others} of its ${count} servers would run. Add a server first`;
}
