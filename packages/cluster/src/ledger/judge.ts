// Decides whether a region still has its acknowledged writes. The best evidence is the written object. If the object
// was deleted or overwritten, the order of the log decides: a log loses only its tail, so a surviving write confirms
// all earlier writes. After the log was rebuilt or restored, a write whose object was removed is therefore unchecked,
// unless a later write survived.
import { type Entry, isTestVariable, keyOf, type Verdict } from "./entries.ts";

export interface Stored {
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** A region's jobs and variables, read after all the writes that are checked against them were acknowledged. */
export interface Contents {
  readonly log: string;
  /** Keyed by kind, namespace and name (`keyOf`). */
  readonly objects: ReadonlyMap<string, Stored>;
  /** The index of the last change to any job, and to any variable. */
  readonly jobsIndex: number;
  readonly variablesIndex: number;
}

/** `missing`: the object is gone, and no deletion was seen. */
type Evidence = "present" | "contradicted" | "inconclusive" | "missing";

/** Returns a verdict for each of a region's ledger entries, which must be sorted oldest first. */
export function judge(entries: readonly Entry[], contents: Contents): Verdict[] {
  const newest = new Map(entries.map((entry) => [keyOf(entry), entry]));
  const deletions = nextDeletions(entries);
  const evidence = entries.map((entry) => evidenceFor(entry, newest.get(keyOf(entry)) as Entry, contents));
  const survived = new Map<string | undefined, number>();
  for (const [n, { log, index }] of entries.entries()) {
    if (evidence[n] === "present" && log !== undefined) survived.set(log, Math.max(survived.get(log) ?? 0, index));
  }

  return entries.map((entry, n): Verdict => {
    const found = evidence[n];
    if (found === "present") return entry.mayBeUndelivered ? "unchecked" : "confirmed";
    if (found === "contradicted") return "lost";
    if (entry.index > 0 && entry.index <= (survived.get(entry.log) ?? 0) && entry.log !== contents.log) {
      return "confirmed";
    }
    if (entry.verdict === "lost") return "lost";
    // A later deletion explains the missing object only if the region's log was not replaced by an empty log between
    // the write and that deletion.
    const deletion = deletions.get(entry);
    if (deletion !== undefined && !wasWiped(entry.log, deletion.log ?? "")) return "confirmed";
    const changedAt = entry.kind === "job" ? contents.jobsIndex : contents.variablesIndex;
    if (changedAt < entry.index || wasWiped(entry.log, contents.log)) return "lost";
    const isExplained = found === "inconclusive" || newest.get(keyOf(entry))?.isCollectable === true;
    if (entry.log !== contents.log) return isExplained ? "unchecked" : "lost";
    if (isExplained) return "confirmed";
    // A user's object may have been deleted without a ledger entry: by a task, or by a client that bypassed the API
    // proxy, which records the writes.
    return isTestVariable(entry) ? "lost" : "unchecked";
  });
}

/** Maps each recorded write to the first deletion of the same job or variable, at or after that write. */
function nextDeletions(entries: readonly Entry[]): Map<Entry, Entry | undefined> {
  const next = new Map<string, Entry>();
  return new Map(
    entries.toReversed().map((entry) => {
      if (entry.deletes) next.set(keyOf(entry), entry);
      return [entry, next.get(keyOf(entry))];
    }),
  );
}

function evidenceFor(entry: Entry, newest: Entry, { objects, log }: Contents): Evidence {
  if (entry.isRetired || entry.count === 0) return "inconclusive";
  const stored = objects.get(keyOf(entry));
  if (stored === undefined) return "missing";
  // Indexes cannot be compared if the region's log was wiped, rebuilt or restored between the two writes.
  const isRewritten = entry.log !== undefined && newest.log !== undefined && entry.log !== newest.log;
  if (entry.index > 0 && stored.createIndex > entry.index) return "missing";
  const isRecreated = !isTestVariable(entry) && wasWiped(entry.log, log) && newest.index !== stored.modifyIndex;
  if (isRewritten || isRecreated) return "inconclusive";
  if (stored.modifyIndex < entry.index) return "contradicted";
  if (entry.deletes) return entry.index > 0 ? "contradicted" : "inconclusive";
  // A lost write comes back only from a backup, which restores its exact index.
  return entry.verdict === "lost" && (newest !== entry || stored.modifyIndex !== entry.index)
    ? "inconclusive"
    : "present";
}

/**
 * Fills in `entry.log`, the ID of the log that took the write, if the region went down before that ID was read from its
 * servers' member tag `log`. `now` is the ID of the current log; the creation time in it shows whether the write went
 * to an earlier log.
 */
export function withLog(entry: Entry, now: string): Entry {
  if (entry.log !== undefined || entry.index === 0) return entry;
  const createdMs = Number(now.split("/")[2]);
  return { ...entry, log: createdMs > Date.parse(entry.time) && !isTestVariable(entry) ? "earlier" : now };
}

/**
 * Whether the log `before` was replaced by an empty log, `now`. Both are log tags, `KIND/EPOCH/CREATED_MS/ID`. A new
 * log has epoch 0, unlike a rebuilt or restored log.
 */
export function wasWiped(before: string | undefined, now: string): boolean {
  return before !== undefined && before !== "" && !before.startsWith(now) && now.split("/")[1] === "0";
}

/**
 * Returns a distinct log ID for the writes from before the region's data was rolled back, as by a restore, while its
 * log kept its ID. Otherwise a later write that survived would count as proof that they survived too.
 */
export function beforeRollback(log: string | undefined): string | undefined {
  return log && `${log}'`;
}
