// Servers are one region only if they follow one log, whatever region name they give. Pure.
//
// Two member tags carry the evidence. `log` names the log that a server follows; older versions lack it. `rivals`
// lists what the server saw running under its region's name with another log.
//
// Other regions remember a rejected log for 72 hours, in memory only. They forget it if all servers that know of it
// restart while the servers of the chosen log are down.
import type { Member } from "@steppe/proto";

export interface MemberLog {
  /** An embedded log has exactly one server. */
  readonly embedded: boolean;
  /** Each rebuild or restore on NATS adds one. */
  readonly epoch: number;
  /** Unix milliseconds. */
  readonly createdMs: number;
  /** Tells apart logs that were created in the same millisecond. */
  readonly id: string;
}

export function logTag({ embedded, epoch, createdMs, id }: MemberLog): string {
  return [embedded ? "embedded" : "nats", epoch, createdMs, id].join("/");
}

/** A log without a tag is taken to be as old as its server's process. */
export function logOf({ Tags, Incarnation }: Member): MemberLog {
  const [kind, epoch = 0, createdMs = Incarnation / 1e6, id = ""] = Tags.log?.split("/") ?? [];
  return { embedded: kind === "embedded", epoch: Number(epoch), createdMs: Number(createdMs), id };
}

/** What stands for a member in another's `rivals`. */
export function rivalKey({ Tags, Name }: Member): string {
  return Tags.log ?? encodeURIComponent(Name);
}

/** Negative if `a` has the better claim to the region: a rebuilt log replaces its predecessor, else the older wins. */
export function compareClaims(a: Member, b: Member): number {
  const [ofA, ofB] = [logOf(a), logOf(b)];
  return ofB.epoch - ofA.epoch || ofA.createdMs - ofB.createdMs || Number(ofA.id > ofB.id) - Number(ofA.id < ofB.id);
}

/** Whether the two are known to follow different logs. */
export function followDifferentLogs(a: Member, b: Member): boolean {
  if (a.Tags.log === b.Tags.log) return false;
  if (a.Tags.log !== undefined && b.Tags.log !== undefined) return true;
  return logOf(a).embedded || logOf(b).embedded || namesAsRival(a, b) || namesAsRival(b, a);
}

/** The two ran side by side, so `loser` is no replacement for `winner` and must not take over when that one fails. */
export function excludes(winner: Member, loser: Member): boolean {
  return loser.Tags.log !== undefined && namesAsRival(winner, loser) && compareClaims(winner, loser) < 0;
}

/** A server that shares a NATS is heard there within this time, and a rebuilt log is found. */
export const RIVAL_AFTER_MS = 3_000;

/** A member as one observer saw it, by that observer's monotonic clock. */
interface Observed {
  readonly member: Member;
  readonly sinceMs: number;
  readonly movedMs: number;
}

/** Like `excludes`, by the observer's own evidence: under TLS, rivals do not learn of each other from other regions. */
function ranBeside(winner: Observed, loser: Observed): boolean {
  if (winner.member.Tags.log === undefined || loser.member.Tags.log === undefined) return false;
  const overlapMs = winner.movedMs - Math.max(winner.sinceMs, loser.sinceMs);
  return overlapMs > RIVAL_AFTER_MS && compareClaims(winner.member, loser.member) < 0;
}

/** Of the servers that give one region's name, those that count as that region. All who know the same choose alike. */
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
