// Servers are one region only if they follow one log, whatever region name they give. Pure.
//
// Two member tags carry the evidence. `log` names the log that a server follows. `rivals` lists the other
// logs that the server has seen in use under its region's name.
//
// If two logs are in use under one region's name, the other regions choose one log and reject the other. They remember
// the rejection for 72 hours, in memory only. They forget it if all servers that know of it restart while the servers
// of the chosen log are down.
import type { Member } from "@steppe/proto";

export interface MemberLog {
  /** Whether the log is a local file instead of a NATS stream. Such a log has exactly one server. */
  readonly embedded: boolean;
  /** Incremented by each rebuild or restore of a log on NATS. */
  readonly epoch: number;
  /** Unix milliseconds. */
  readonly createdMs: number;
  /** Distinguishes logs that were created in the same millisecond. */
  readonly id: string;
}

export function logTag({ embedded, epoch, createdMs, id }: MemberLog): string {
  return [embedded ? "embedded" : "nats", epoch, createdMs, id].join("/");
}

/** Parses the member's `log` tag. Without the tag, the log is assumed to be as old as the server's process. */
export function logOf({ Tags, Incarnation }: Member): MemberLog {
  const [kind, epoch = 0, createdMs = Incarnation / 1e6, id = ""] = Tags.log?.split("/") ?? [];
  return { embedded: kind === "embedded", epoch: Number(epoch), createdMs: Number(createdMs), id };
}

/** The key under which a member appears in the `rivals` tag of a server with the same region name but another log. */
export function rivalKey({ Tags, Name }: Member): string {
  return Tags.log ?? encodeURIComponent(Name);
}

/**
 * Negative if the log of `a` has a better claim to the region's name than the log of `b`. A rebuilt log (a higher
 * epoch) replaces its predecessor; otherwise the older log wins.
 */
export function compareClaims(a: Member, b: Member): number {
  const [ofA, ofB] = [logOf(a), logOf(b)];
  return ofB.epoch - ofA.epoch || ofA.createdMs - ofB.createdMs || Number(ofA.id > ofB.id) - Number(ofA.id < ofB.id);
}

/**
 * Whether the two servers are known to follow different logs, and so are not one region, whatever their region name.
 */
export function followDifferentLogs(a: Member, b: Member): boolean {
  if (a.Tags.log === b.Tags.log) return false;
  if (a.Tags.log !== undefined && b.Tags.log !== undefined) return true;
  return logOf(a).embedded || logOf(b).embedded || namesAsRival(a, b) || namesAsRival(b, a);
}

/**
 * Whether the log of `winner` takes precedence over that of `loser`, and `winner` saw both logs in use under the
 * region's name at the same time. If so, `loser` must not count as the region when `winner` fails.
 */
export function excludes(winner: Member, loser: Member): boolean {
  return loser.Tags.log !== undefined && namesAsRival(winner, loser) && compareClaims(winner, loser) < 0;
}

/**
 * How long a server may run under a region's name while it follows a different log, before it counts as a rival for
 * that name. This is enough time to announce itself on the region's NATS, or to find a rebuilt log.
 */
export const RIVAL_AFTER_MS = 3_000;

/** A member as one observer saw it, by that observer's monotonic clock. */
interface Observed {
  readonly member: Member;
  readonly sinceMs: number;
  readonly movedMs: number;
}

/**
 * Whether the log of `winner` takes precedence, and the observer itself saw both servers run at once. The servers' own
 * reports (their `rivals` tags) are not enough: under TLS, a server ignores what other regions report about its own
 * region, so the two may never learn of each other.
 */
function ranBeside(winner: Observed, loser: Observed): boolean {
  if (winner.member.Tags.log === undefined || loser.member.Tags.log === undefined) return false;
  const overlapMs = winner.movedMs - Math.max(winner.sinceMs, loser.sinceMs);
  return overlapMs > RIVAL_AFTER_MS && compareClaims(winner.member, loser.member) < 0;
}

/**
 * Servers that give the same region name may follow different logs, as when they use separate NATS clusters. Selects
 * the servers of the one log that counts as the region. Observers with the same data choose alike.
 */
export function ofOneLog<Server extends Observed>(
  servers: readonly Server[],
  isAlive: (server: Server) => boolean,
): readonly Server[] {
  if (servers.every(({ member }) => member.Tags.log === servers[0]?.member.Tags.log)) return servers;
  const candidates = servers
    .filter((server) => !servers.some((other) => excludes(other.member, server.member) || ranBeside(other, server)))
    .sort((a, b) => Number(isAlive(b)) - Number(isAlive(a)) || compareClaims(a.member, b.member));
  const chosen: Server[] = [];
  for (const server of candidates) {
    if (!chosen.some(({ member }) => followDifferentLogs(member, server.member))) chosen.push(server);
  }
  return chosen;
}

export function describeRival({ Name, Region }: Member): string {
  return (
    `server ${Name} is configured for region "${Region}" but follows a different log, so it is not a member of that region; ` +
    "connect all servers of a region to one NATS cluster (the nats block), or give that server a different region name"
  );
}

function namesAsRival({ Tags }: Member, other: Member): boolean {
  return Tags.rivals?.split(" ").includes(rivalKey(other)) ?? false;
}
