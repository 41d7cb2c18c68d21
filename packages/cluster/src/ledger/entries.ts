// The entries and the file of the ledger, a local cluster's record of acknowledged writes. Entries hold names and
// indexes, never bodies, keys or tokens.
import { appendFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hasManifest, reserveEntry } from "../folder/manifest.ts";

export type Verdict = "confirmed" | "lost" | "unchecked";

/** The job or variable that a write changed. */
export interface Subject {
  /** `probe` is the stored name for a test variable, which the ledger itself writes to. */
  readonly kind: "job" | "variable" | "probe";
  readonly namespace: string;
  readonly name: string;
}

/** One write of a user, or all writes to one test variable (a variable that the ledger itself writes to). */
export interface Entry extends Subject {
  readonly id: number;
  readonly region: string;
  /** ISO 8601. */
  readonly time: string;
  /**
   * The number of acknowledged writes. 0 for a queued write that was refused, expired or withdrawn, and for a deletion
   * with an unknown outcome, which is recorded only to explain why its object may be missing.
   */
  readonly count: number;
  /** The modify index of the job or variable after the last write; 0 if the response had none. */
  readonly index: number;
  /** The ID of the region's log that was last seen to hold the write. Servers report it in their member tag `log`. */
  readonly log?: string | undefined;
  /** The result of the last check that reached the region. */
  readonly verdict?: Verdict;
  readonly deletes?: boolean;
  /** The job is stopped, a batch job or a child, so garbage collection may remove it without a write being lost. */
  readonly isCollectable?: boolean;
  /** For a write that waits for an unreachable region: the region that queued it, and its ID there. */
  readonly queue?: { readonly region: string; readonly id: string } | undefined;
  /**
   * The region that queued the write lost its data to a wipe. That the job exists in the target region does not prove
   * that this write was delivered.
   */
  readonly mayBeUndelivered?: boolean;
  /** For a test variable: how many of its newest writes were lost while earlier ones survived. */
  readonly rolledBack?: number;
  /** For a test variable: whether the ledger has read it back and deleted it. */
  readonly isRetired?: boolean;
  /** If a write was executed twice: the sentence that reports it. */
  readonly doubled?: string | undefined;
  /** For a dispatch: when an identical earlier request was sent that got no response, in Unix milliseconds. */
  readonly unanswered?: number;
}

export type NewEntry = Omit<Entry, "id" | "time">;

export function isTestVariable({ kind }: Subject): boolean {
  return kind === "probe";
}

export function keyOf({ kind, namespace, name }: Subject): string {
  return `${kind === "job" ? "job" : "variable"}/${namespace}/${name}`;
}

const FILE = "ledger.jsonl";

/** Stores the entries in an append-only file in the cluster's directory. For each ID, the last line wins. */
export class Entries {
  readonly #folder: string;
  readonly #entries = new Map<number, Entry>();
  readonly #unsaved = new Set<number>();
  #path: string | undefined;
  #lastId = 0;
  /** The wall clock minus the monotonic one, at its highest. */
  #originMs = Date.now() - performance.now();
  #isClosed = false;

  constructor(folder: string) {
    this.#folder = folder;
    const path = join(folder, FILE);
    for (const line of existsSync(path) ? readFileSync(path, "utf8").split("\n") : []) {
      try {
        const entry = JSON.parse(line) as Entry;
        this.#entries.set(entry.id, entry);
        this.#lastId = Math.max(this.#lastId, entry.id);
      } catch {
        // Skip a line that is empty, or was torn when its writer was killed.
      }
    }
  }

  /** Oldest first. */
  all(): Entry[] {
    return [...this.#entries.values()];
  }

  of(region: string): Entry[] {
    return this.all().filter((entry) => entry.region === region);
  }

  get(id: number): Entry {
    return this.#entries.get(id) as Entry;
  }

  add(entry: NewEntry): number {
    const id = ++this.#lastId;
    // A check selects entries by time, so a wall clock that is set back must not hide the later ones from it.
    const nowMs = performance.now();
    this.#originMs = Math.max(this.#originMs, Date.now() - nowMs);
    this.#entries.set(id, { id, time: new Date(Math.round(this.#originMs + nowMs)).toISOString(), ...entry });
    this.#unsaved.add(id);
    return id;
  }

  update(id: number, changes: Partial<NewEntry>): void {
    const entry = this.get(id);
    if (Object.entries(changes).every(([field, value]) => entry[field as keyof Entry] === value)) return;
    this.#entries.set(id, { ...entry, ...changes });
    this.#unsaved.add(id);
  }

  save(): void {
    if (this.#isClosed || this.#unsaved.size === 0 || !hasManifest(this.#folder)) return;
    try {
      this.#path ??= reserveEntry(this.#folder, FILE);
      // The line break comes first, so that a torn line spoils no later one.
      appendFileSync(this.#path, [...this.#unsaved].map((id) => `\n${JSON.stringify(this.get(id))}`).join(""), {
        mode: 0o600,
      });
      this.#unsaved.clear();
    } catch (error) {
      this.#isClosed = true;
      process.emitWarning(`The ledger is kept in memory only from now on: ${(error as Error).message}`);
    }
  }

  clear(): void {
    this.#entries.clear();
    this.#unsaved.clear();
    if (!this.#isClosed) rmSync(join(this.#folder, FILE), { force: true });
  }

  /** Stops saving, since another cluster may take over the directory. */
  close(): void {
    this.save();
    this.#isClosed = true;
  }
}
