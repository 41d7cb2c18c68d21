// This server's member list of all servers in all regions. Pure: time is passed in, in monotonic milliseconds.
//
// 1. A newer incarnation (start of the process) replaces an older one, regardless of status.
// 2. Within an incarnation the higher heartbeat wins, and "left" is final.
// 3. Liveness is judged locally, by whether a server's heartbeat advances, never by another server's opinion.
// 4. A server whose connection failed is suspect, and not alive, until its heartbeat advances or it responds.
// 5. A running server refutes a record about itself that says "left", or has a higher incarnation or heartbeat than its
//    own, by taking a newer incarnation.
// 6. Dead servers are listed for `reapAfterMs`, then kept as hidden tombstones for as long again, so that gossip does
//    not bring them back.
// 7. Servers that give the same region name but follow different logs never count as members of one region: see
//    `member-logs.ts`.
// 8. A region stays known, with or without servers, until an operator removes it. A live server of a removed region
//    makes that region known again.
// 9. A departure marks a server as having left for good, whereas a server that merely stops is "left" until it
//    restarts. A departure is gossiped like any record.
// 10. With relaying on, a suspect server still counts as alive while a third region offers to relay to the suspect's
//     region: the link may be at fault, so only the heartbeat decides.
import { formatRegionVersions, isKnownVersion, joinAddress, parseRegionVersions } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { formatRelayTag, type Hop, offersRelay } from "./hops.ts";
import {
  compareClaims,
  excludes,
  logOf,
  logTag,
  type MemberLog,
  ofOneLog,
  RIVAL_AFTER_MS,
  rivalKey,
} from "./member-logs.ts";

export const ALIVE = "alive";
export const FAILED = "failed";
export const LEFT = "left";

/** When a server left for good or was forced to, in Unix milliseconds; undefined if it has not. */
export function departureOf({ Status, Tags }: Member): number | undefined {
  return Status === LEFT && Tags.departed !== undefined ? Number(Tags.departed) : undefined;
}

/**
 * Precedence among the "left" records of one incarnation: pruned (left for good, and no longer listed) beats departed
 * (left for good), which beats a plain leave.
 */
function rankOf(member: Member): number {
  return departureOf(member) === undefined ? 0 : member.Tags.pruned === undefined ? 1 : 2;
}

export interface RegionServer {
  readonly name: string;
  /** The server's gRPC `host:port`. */
  readonly address: string;
  readonly alive: boolean;
  /** The version of Steppe that another server runs. */
  readonly release?: string | undefined;
}

export interface Directory {
  /** This server's own record, first in every list. */
  self(): Member;
  /** Increments this server's heartbeat. Call this about once a second. */
  beat(): void;
  /** Marks this server as left, which is final for this incarnation. */
  leave(): void;
  /**
   * Publishes the ID of the log that this server applies, as its member tag `log`. Until then, every server that gives
   * this server's region name counts as a member of the region.
   */
  follow(log: MemberLog): void;
  /** Merges a member list received from another server. */
  merge(members: readonly Member[], nowMs: number): void;
  /** Merges members that announced themselves on this region's NATS, which proves that they share its log. */
  mergePeers(members: readonly Member[], nowMs: number): void;
  /** Merges a `regions` tag (the known regions), such as the one stored before a restart. */
  mergeRegions(tag: string | undefined, nowMs: number): void;
  /** Forgets another region and its servers. */
  removeRegion(region: string, nowMs: number): void;
  /**
   * Records the permanent departure of a server, which may be this one. With `prune`, the server is no longer listed. A
   * server that still runs refutes its departure by taking a newer incarnation. Unknown names are ignored.
   */
  depart(name: string, prune: boolean, unixMs: number, nowMs: number): void;
  /** The other servers that have left for good, including servers that `prune` removed from the member list. */
  departures(): Member[];
  /** The time since the server's heartbeat last advanced, or since the server was first seen. */
  silenceMs(name: string, nowMs: number): number;
  /** Records that a direct connection to the server failed. */
  suspect(name: string): void;
  /** Records that the server responded directly, which shows that it is alive. */
  heard(name: string, nowMs: number): void;
  /** All members with their locally judged status: this server first, then the others by name. */
  members(nowMs: number): Member[];
  /** Like `members`, but includes servers that claim a region's name without sharing that region's log. */
  heardOf(nowMs: number): Member[];
  /** Servers that keep running under a region's name, but follow a different log than that region's members. */
  rivals(nowMs: number): Member[];
  /** Sorted names of the regions with at least one live server, including this region. */
  regions(nowMs: number): string[];
  /** Whether the region has been seen, and not removed since. */
  knows(region: string): boolean;
  /** The region's servers that are worth calling: live servers first, then servers whose last connection failed. */
  servers(region: string, nowMs: number): RegionServer[];
  /** The region's failed servers, which gossip probes in case they return. */
  missing(region: string, nowMs: number): RegionServer[];
  /** Publishes the regions to which this server relays. */
  offerRelay(regions: readonly string[]): void;
  /** The servers of third regions that offer to relay to `region`, sorted by name. Empty if relaying is off. */
  relays(region: string, nowMs: number): Hop[];
}

export interface DirectoryOptions {
  readonly self: Member;
  /** A server counts as failed once its heartbeat has not advanced for this long. Default 5 s. */
  readonly failAfterMs?: number;
  /** What a poor link to the server at `address` adds to `failAfterMs`. */
  slackMs?(address: string): number;
  /** How long a failed or left server stays listed. Default 72 h, as in Nomad. */
  readonly reapAfterMs?: number;
  /** Whether this server may reach a region through a third region's servers (relays). Default false. */
  readonly relay?: boolean;
  /** Called when a region is added or removed. */
  onRegionsChanged?(): void;
}

interface Entry {
  member: Member;
  readonly address: string;
  /** When this server last saw the member's heartbeat advance; -Infinity if never. */
  movedMs: number;
  /** When the member was added or left. `reapAfterMs` counts from this time or `movedMs`, whichever is later. */
  goneMs: number;
  suspect: boolean;
  /**
   * When the member was first seen with its current `log` tag, the ID of the log that it applies. For a member without
   * that tag, when its current incarnation was first seen.
   */
  readonly sinceMs: number;
  /** Whether the member has announced itself on this region's NATS. */
  isPeer: boolean;
}

/** Incarnations are Unix nanoseconds in a double, whose resolution is 256 at that size, so adding 1 has no effect. */
const INCARNATION_STEP_NS = 1024;

export function createDirectory(options: DirectoryOptions): Directory {
  const { failAfterMs = 5_000, reapAfterMs = 72 * 3_600_000 } = options;
  let self: Member = { ...options.self, Status: ALIVE };
  const entries = new Map<string, Entry>();
  const versions = new Map([[self.Region, 1]]);
  /** Another running server that has the same name as this server, but applies another log (its `log` tag differs). */
  let namesake: { readonly member: Member; readonly seenMs: number } | undefined;
  const setTag = (name: string, value: string) => {
    if ((self.Tags[name] ?? "") !== value) self = { ...self, Tags: { ...self.Tags, [name]: value } };
  };
  setTag("regions", formatRegionVersions(versions));

  const beats = ({ member, address, movedMs }: Entry, nowMs: number) => {
    const overdueMs = nowMs - movedMs - failAfterMs;
    return member.Status !== LEFT && (overdueMs < 0 || overdueMs < (options.slackMs?.(address) ?? 0));
  };
  const alive = (entry: Entry, nowMs: number) =>
    beats(entry, nowMs) && (!entry.suspect || relaysTo(entry.member.Region, nowMs).length > 0);
  const status = (entry: Entry, nowMs: number) =>
    entry.member.Status === LEFT ? LEFT : alive(entry, nowMs) ? ALIVE : FAILED;
  const goneForMs = (entry: Entry, nowMs: number) =>
    alive(entry, nowMs) ? 0 : nowMs - Math.max(entry.goneMs, entry.movedMs);
  const shown = (entry: Entry, nowMs: number) => goneForMs(entry, nowMs) < reapAfterMs;

  function relaysTo(region: string, nowMs: number): Entry[] {
    if (!options.relay || region === self.Region) return [];
    const offers = ({ Region, Tags }: Member) =>
      Region !== self.Region && Region !== region && offersRelay(Tags.relay, region);
    return [...entries.values()].filter((entry) => offers(entry.member) && !entry.suspect && beats(entry, nowMs));
  }

  function mergeSelf(member: Member, nowMs: number): void {
    const outlived = member.Incarnation > self.Incarnation;
    if (outlived && member.Status === ALIVE && (member.Tags.log ?? self.Tags.log) !== self.Tags.log) {
      namesake = { member, seenMs: nowMs };
      // This server gives up its name if the other server's log has the better claim to the region: it was rebuilt more
      // often, or else is older. If both servers kept claiming the name, other regions would alternate between two
      // logs.
      if (compareClaims(member, self) < 0) return;
    }
    const buried = member.Incarnation === self.Incarnation && member.Status === LEFT && self.Status !== LEFT;
    const ahead = member.Incarnation === self.Incarnation && member.Heartbeat > self.Heartbeat;
    if (outlived || buried || ahead) self = { ...self, Incarnation: member.Incarnation + INCARNATION_STEP_NS };
  }

  function mergeOther(member: Member, nowMs: number): void {
    const known = entries.get(member.Name);
    const newer = known === undefined || member.Incarnation > known.member.Incarnation;
    if (!newer && member.Incarnation < known.member.Incarnation) return;
    const moved = member.Status === ALIVE && (newer || member.Heartbeat > known.member.Heartbeat);
    if (newer) {
      if (known !== undefined && shown(known, nowMs) && excludes(known.member, member)) return;
      const before = known?.member.Tags.log === member.Tags.log ? known : undefined;
      const isPeer = before?.isPeer ?? false;
      const sinceMs = member.Tags.log === undefined ? nowMs : (before?.sinceMs ?? nowMs);
      const movedMs = moved ? nowMs : Number.NEGATIVE_INFINITY;
      const address = joinAddress(member.Address, member.GrpcPort);
      const entry = { member, address, movedMs, goneMs: nowMs, suspect: false, sinceMs, isPeer };
      entries.set(member.Name, entry);
      if (member.Tags.pruned !== undefined) hide(entry, nowMs);
      return;
    }
    if (known.member.Status === LEFT && rankOf(member) <= rankOf(known.member)) return;
    if (member.Status === LEFT) known.goneMs = nowMs;
    else if (member.Heartbeat <= known.member.Heartbeat) return;
    known.member = member;
    if (member.Tags.pruned !== undefined) hide(known, nowMs);
    if (moved) {
      known.movedMs = nowMs;
      known.suspect = false;
    }
  }

  function forget(nowMs: number): void {
    for (const [name, entry] of entries) if (goneForMs(entry, nowMs) >= 2 * reapAfterMs) entries.delete(name);
  }

  function merge(members: readonly Member[], nowMs: number): void {
    for (const member of members) {
      // The known regions go into this server's own tag. So no other record keeps them, or carries them in gossip.
      const { regions, ...Tags } = member.Tags;
      if (member.Name === self.Name) mergeSelf(member, nowMs);
      else mergeOther({ ...member, Tags }, nowMs);
      mergeRegions(regions, nowMs);
    }
    for (const entry of entries.values()) {
      const version = versions.get(entry.member.Region) ?? 0;
      const isAdded = version === 0 || (!isKnownVersion(version) && alive(entry, nowMs));
      if (isAdded) setVersion(entry.member.Region, version + 1, nowMs);
    }
    forget(nowMs);
    publishRivals(nowMs);
  }

  function mergeRegions(tag: string | undefined, nowMs: number): void {
    if (tag === self.Tags.regions) return;
    for (const [region, version] of parseRegionVersions(tag)) {
      if (version <= (versions.get(region) ?? 0)) continue;
      setVersion(region, region === self.Region && !isKnownVersion(version) ? version + 1 : version, nowMs);
    }
  }

  function setVersion(region: string, version: number, nowMs: number): void {
    // A region's version goes up by one each time the region is added or removed, so a jump of two or more means a
    // missed removal.
    const wasRemoved = region !== self.Region && version - (versions.get(region) ?? version) > 1;
    versions.set(region, version);
    for (const entry of naming(region, nowMs)) {
      if (!isKnownVersion(version) || (wasRemoved && !alive(entry, nowMs))) hide(entry, nowMs);
    }
    setTag("regions", formatRegionVersions(versions));
    options.onRegionsChanged?.();
  }

  /** Unlists the member, but keeps a tombstone for a while so that gossip does not bring it back. */
  function hide(entry: Entry, nowMs: number): void {
    entry.goneMs = nowMs - reapAfterMs - 1;
    entry.movedMs = Number.NEGATIVE_INFINITY;
  }

  const allShown = (nowMs: number) => [...entries.values()].filter((entry) => shown(entry, nowMs));
  const naming = (region: string, nowMs: number) => allShown(nowMs).filter(({ member }) => member.Region === region);
  const allCounted = (nowMs: number) =>
    [...Map.groupBy(allShown(nowMs), ({ member }) => member.Region)].flatMap(([region, servers]) =>
      counted(region, nowMs, servers),
    );
  const keepsRunning = ({ member, movedMs, sinceMs }: Entry) =>
    movedMs - sinceMs > (logOf(member).embedded ? 0 : RIVAL_AFTER_MS);

  /** The servers that count as members of the region, because they follow its log. */
  function counted(region: string, nowMs: number, servers = naming(region, nowMs)): readonly Entry[] {
    if (region === self.Region) return servers.filter((entry) => sharesOwnLog(entry, nowMs));
    return ofOneLog(servers, (entry) => alive(entry, nowMs));
  }

  function sharesOwnLog(entry: Entry, nowMs: number): boolean {
    const { member, isPeer } = entry;
    if (isPeer || self.Tags.log === undefined || member.Tags.log === self.Tags.log) return true;
    const [own, its] = [logOf(self), logOf(member)];
    if (own.embedded || its.embedded || alive(entry, nowMs) || keepsRunning(entry)) return false;
    // A server that is down still counts as a member if its `log` tag is missing or has an earlier epoch: it may have
    // missed an upgrade or a log rebuild, and may return.
    return member.Tags.log === undefined || its.epoch < own.epoch;
  }

  function publishRivals(nowMs: number): void {
    const rivals = naming(self.Region, nowMs).filter((entry) => keepsRunning(entry) && !sharesOwnLog(entry, nowMs));
    const keys = [...rivals, ...(namesake ? [namesake] : [])].map(({ member }) => rivalKey(member));
    setTag("rivals", [...new Set(keys)].join(" "));
  }

  function listed(others: Entry[], nowMs: number): Member[] {
    others.sort((a, b) => (a.member.Name < b.member.Name ? -1 : 1));
    return [self, ...others.map((entry) => ({ ...entry.member, Status: status(entry, nowMs) }))];
  }

  const asServer = (entry: Entry, nowMs: number): RegionServer => ({
    name: entry.member.Name,
    address: entry.address,
    alive: alive(entry, nowMs),
    release: entry.member.Tags.steppe,
  });

  return {
    self: () => self,
    beat() {
      self = { ...self, Heartbeat: self.Heartbeat + 1 };
    },
    leave() {
      self = { ...self, Status: LEFT, Heartbeat: self.Heartbeat + 1 };
    },
    follow: (log) => setTag("log", logTag(log)),
    merge,
    mergePeers(members, nowMs) {
      merge(members, nowMs);
      for (const { Name, Incarnation } of members) {
        const entry = entries.get(Name);
        if (entry?.member.Incarnation === Incarnation) entry.isPeer = true;
      }
      publishRivals(nowMs);
    },
    mergeRegions,
    removeRegion(region, nowMs) {
      const version = versions.get(region) ?? 0;
      if (isKnownVersion(version)) setVersion(region, version + 1, nowMs);
    },
    depart(name, prune, unixMs, nowMs) {
      const departed = (member: Member) => {
        const Tags = { ...member.Tags, departed: String(unixMs), ...(prune && { pruned: "true" }) };
        return { ...member, Status: LEFT, Tags };
      };
      const member = entries.get(name)?.member;
      if (name === self.Name) self = departed(self);
      else if (member !== undefined) mergeOther(departed(member), nowMs);
    },
    departures: () => [...entries.values()].map(({ member }) => member).filter((it) => departureOf(it) !== undefined),
    silenceMs(name, nowMs) {
      const entry = entries.get(name);
      return entry === undefined ? 0 : nowMs - Math.max(entry.movedMs, entry.sinceMs);
    },
    suspect(name) {
      const entry = entries.get(name);
      if (entry !== undefined) entry.suspect = true;
    },
    heard(name, nowMs) {
      const entry = entries.get(name);
      if (entry === undefined || entry.member.Status === LEFT) return;
      entry.suspect = false;
      entry.movedMs = nowMs;
    },
    members: (nowMs) => listed(allCounted(nowMs), nowMs),
    heardOf: (nowMs) => listed(allShown(nowMs), nowMs),
    rivals(nowMs) {
      const members = new Set(allCounted(nowMs));
      const rivals = allShown(nowMs).filter((it) => !members.has(it) && alive(it, nowMs) && keepsRunning(it));
      const namesakes = namesake !== undefined && nowMs - namesake.seenMs < failAfterMs ? [namesake] : [];
      return [...rivals, ...namesakes].map(({ member }) => member);
    },
    regions(nowMs) {
      const names = new Set([self.Region]);
      for (const entry of allCounted(nowMs)) if (alive(entry, nowMs)) names.add(entry.member.Region);
      return [...names].sort();
    },
    knows: (region) => isKnownVersion(versions.get(region)),
    servers(region, nowMs) {
      const live: RegionServer[] = [];
      const suspects: RegionServer[] = [];
      if (region === self.Region && self.Status !== LEFT) {
        live.push({ name: self.Name, address: joinAddress(self.Address, self.GrpcPort), alive: true });
      }
      for (const entry of counted(region, nowMs)) {
        if (alive(entry, nowMs)) live.push(asServer(entry, nowMs));
        else if (entry.suspect && status(entry, nowMs) !== LEFT) suspects.push(asServer(entry, nowMs));
      }
      return [...live, ...suspects];
    },
    missing(region, nowMs) {
      const gone = naming(region, nowMs).filter((entry) => status(entry, nowMs) === FAILED);
      return gone.map((entry) => asServer(entry, nowMs));
    },
    offerRelay: (regions) => setTag("relay", formatRelayTag(regions)),
    relays: (region, nowMs) =>
      relaysTo(region, nowMs)
        .map((entry) => ({ ...asServer(entry, nowMs), region: entry.member.Region }))
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}
