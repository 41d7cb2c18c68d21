/**
 * A region's log restarts without records that it had acknowledged. The servers must notice, and rebuild the log from
 * the most advanced journal. The simulator avoids only the losses that docs/operating/durability.md excludes from this
 * promise.
 */
import type { LogIdentity } from "@steppe/log";
import type { Backup } from "../log/store.ts";
import type { ServerMachine } from "../world/machine.ts";
import type { Region, World } from "../world/world.ts";

export type HowLost =
  /** Some of the newest records are lost. */
  | "tail"
  /** The stream is recreated empty. */
  | "emptied"
  /** The NATS cluster loses all its data. */
  | "gone"
  /** The NATS cluster is restored from an earlier backup. */
  | "restored";

export interface LogLoss {
  readonly kind: "log-loss";
  readonly region: string;
  readonly how: HowLost;
  /** From 0 to 1: how much of the log is lost. For "restored", the backup's age as a fraction of the run so far. */
  readonly share: number;
}

/** The log that remains after a loss, and its last index. */
interface Left {
  readonly identity: LogIdentity;
  readonly last: number;
}

/**
 * Makes the log lose records, and returns a description of them. Does nothing and returns undefined if Steppe does not
 * promise to survive the loss. A lagging server that never had the lost records cannot detect the loss, and queries the
 * servers that have them; `mayBeAsked` returns whether those servers will respond.
 */
export function loseLog(
  region: Region,
  { how, share }: LogLoss,
  backup: Backup | undefined,
  mayBeAsked: (holders: readonly ServerMachine[]) => boolean,
): string | undefined {
  const { logs, servers } = region;
  const { newest } = logs;
  if (newest === undefined || newest.sealed || logs.isLost || servers.some(({ held }) => held === undefined))
    return undefined;
  const { identity, firstIndex, lastIndex } = newest;
  const isNoticed = (left: Left | undefined) => {
    const holders = servers.filter((server) => notices(server, left));
    return holders.length === servers.length || (holders.length > 0 && mayBeAsked(holders));
  };
  if (how === "tail") {
    const held = servers.map((server) => heldOf(server, identity));
    const tries = [Math.max(...held), Math.min(...held)].map((end) =>
      Math.floor(Math.min(end, lastIndex) - 1 - share ** 3 * (end - firstIndex)),
    );
    const kept = tries.find((last) => last >= firstIndex && isNoticed({ identity, last }));
    if (kept === undefined) return undefined;
    logs.loseTail(kept);
    return `records ${kept + 1} to ${lastIndex}`;
  }
  if (how === "restored") {
    const old = backup?.streams.at(-1);
    if (backup === undefined || old === undefined || old.sealed) return undefined;
    if (!isNoticed({ identity: old.identity, last: old.lastIndex })) return undefined;
    logs.restore(backup);
    return `all since entry ${old.lastIndex} of log ${old.identity.epoch}`;
  }
  if (!isNoticed(how === "gone" ? undefined : { identity, last: identity.base })) return undefined;
  if (how === "gone") logs.restore({ streams: [], snapshots: new Map() });
  else logs.loseRecords();
  return `records ${firstIndex} to ${lastIndex}, and all snapshots`;
}

/** A server's disk must not be lost while it may hold the only copy of records that the log has lost. */
export function mayLoseDisk({ logs }: Region): boolean {
  return !logs.isLost && !logs.isDown;
}

/**
 * Schedules a backup ahead of each loss that restores NATS from one. The returned map fills as the backups are taken.
 */
export function scheduleBackups(world: World, losses: readonly (LogLoss & { readonly atMs: number })[]) {
  const backups = new Map<LogLoss, Backup>();
  for (const loss of losses.filter(({ how }) => how === "restored")) {
    const region = world.regions.find(({ name }) => name === loss.region);
    world.kernel.at(loss.atMs * (1 - loss.share), `${loss.region}-nats backup`, () => {
      if (region !== undefined) backups.set(loss, region.logs.backup());
    });
  }
  return backups;
}

function heldOf({ held }: ServerMachine, { epoch }: LogIdentity): number {
  return held?.epoch === epoch ? held.index : 0;
}

/**
 * Whether the server holds records that the log lacks after the loss. Mirrors `judge` in log-repair/src/rebuild/decide.ts.
 */
function notices({ held }: ServerMachine, left: Left | undefined): boolean {
  if (held === undefined) return false;
  if (left === undefined || held.epoch > left.identity.epoch) return true;
  return held.epoch === left.identity.epoch && held.index > left.last;
}
