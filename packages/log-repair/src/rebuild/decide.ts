// Pure decisions: whether the region's log is consistent with a server's local data, and which server rebuilds the log.

import { type LogIdentity, type Position, type RecordMark, type Report, sameLog } from "@steppe/log";

/** The observed state of the region's newest unsealed log. */
export interface ObservedLog {
  readonly identity: LogIdentity;
  readonly first: number;
  readonly last: number;
  /** See `FoundLog.skipped`. */
  readonly skipped?: number | undefined;
  /** Mark of the log's record at the compared position's last index, if the log has that record. */
  readonly mark: RecordMark | undefined;
}

export type Verdict =
  /** The log is consistent with the server's data. */
  | { readonly kind: "follow" }
  /** The region has rebuilt its log. `orphans` counts the server's entries that the new log lacks. */
  | { readonly kind: "adopt"; readonly orphans: number }
  /** The log lacks entries that the server has applied. */
  | { readonly kind: "lost"; readonly why: string }
  /** The region has no log, and the server has no data. */
  | { readonly kind: "new" };

/** Compares a server's position with the log. `who` names that server in the verdict's message. */
export function judge(own: Position, log: ObservedLog | undefined, who = "this server"): Verdict {
  if (own.identity === undefined) return log === undefined ? { kind: "new" } : { kind: "follow" };
  if (log === undefined) return lost("the region's log is missing");
  const { identity, skipped = 0 } = log;
  if (identity.epoch > own.identity.epoch) {
    return { kind: "adopt", orphans: Math.max(0, own.last - (identity.base - skipped)) };
  }
  if (identity.epoch < own.identity.epoch) {
    return lost(`the log in NATS has epoch ${identity.epoch}, but ${who} followed epoch ${own.identity.epoch}`);
  }
  if (!sameLog(identity, own.identity)) return lost(`the log in NATS is not the one that ${who} followed`);
  if (log.last < own.last) return lost(`the log ends at ${log.last}; ${who} applied ${own.last}`);
  if (own.mark !== undefined && log.mark !== undefined && own.mark.crc !== log.mark.crc) {
    return lost(`log entry ${own.last} differs from the one that ${who} applied`);
  }
  return { kind: "follow" };
}

function lost(why: string): Verdict {
  return { kind: "lost", why };
}

/**
 * Picks the server that rebuilds the log: highest epoch, then highest index, then first by name. Servers with the same
 * reports therefore make the same choice.
 */
export function mostAdvanced(reports: readonly Report[]): Report | undefined {
  return reports.toSorted(
    (a, b) =>
      (b.position.identity?.epoch ?? -1) - (a.position.identity?.epoch ?? -1) ||
      b.position.last - a.position.last ||
      (a.name < b.name ? -1 : 1),
  )[0];
}

export type Move =
  /** Create the region's first log. */
  | { readonly kind: "create" }
  | { readonly kind: "rebuild" }
  /** `why` describes what the server waits for. `operator` is set if an operator may have to intervene. */
  | { readonly kind: "wait"; readonly why: string; readonly operator: boolean };

/**
 * Decides the next step of a server that cannot follow the log.
 *
 * - `others`: recent reports from the other participating servers.
 * - `quorum`: how many servers must participate to create or rebuild the log automatically, if configured.
 * - `asked`: whether an operator has requested a rebuild.
 * - `known`: the last report of each server, including servers that no longer participate.
 */
export function nextMove(
  own: Report,
  others: readonly Report[],
  quorum: number | undefined,
  asked: boolean,
  known: readonly Report[] = [],
): Move {
  const all = [own, ...others];
  const holders = all.filter(({ position }) => position.identity !== undefined);
  if (asked) return { kind: "rebuild" };
  if (own.position.identity === undefined && holders.length === 0) {
    if (all.length < (quorum ?? 1)) {
      return wait(`${all.length} of ${quorum} servers (server.bootstrap_expect) are ready to create the region's log`);
    }
    return all.every(({ name }) => own.name <= name) ? { kind: "create" } : wait("another server is creating the log");
  }
  if (quorum === undefined) {
    const how = "set server.bootstrap_expect to the number of the region's servers";
    return wait(`the quorum for a rebuild is not configured: ${how}`, true);
  }
  if (holders.length < quorum) {
    return wait(`${holders.length} of ${quorum} servers have reported their journals`, true);
  }
  const absent = known.filter(({ name }) => !all.some((it) => it.name === name));
  const best = mostAdvanced([...holders, ...absent]);
  if (best !== undefined && absent.includes(best)) {
    return wait(
      `${best.name} is absent, and its journal reaches index ${best.position.last}, further than those of the servers present`,
      true,
    );
  }
  return best?.name === own.name ? { kind: "rebuild" } : wait(`${best?.name} is rebuilding the log`);
}

function wait(why: string, operator = false): Move {
  return { kind: "wait", why, operator };
}
