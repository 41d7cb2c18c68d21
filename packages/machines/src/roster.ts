// A machine's copy of the roster: the installation's machines and join tokens. A server has all of it, and a node only
// itself and its region's servers.
//
// The roster is not in a region's log. NATS needs it before there is a log, all regions share it, and a restored
// snapshot must not bring a removed machine back.
import { DatabaseSync } from "node:sqlite";
import { Installation, type JoinToken, type Machine, RosterRecord } from "@steppe/proto";
import { type Entry, keyOf, merge } from "./merge.ts";

const FORMAT = 1;
/** `steppe init` adds tokens to the file while the agent has it open. */
const BUSY_MS = 5000;
const PAGE_ENTRIES = 2000;

/** The first half of a key's hash, as a UUID. */
export function machineIdOf(keyHash: string): string {
  return keyHash.slice(0, 32).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export class Roster implements Disposable {
  readonly #db: DatabaseSync;
  readonly #entries = new Map<string, Entry>();
  /** Removed ones included. */
  readonly #servers = new Map<string, Machine>();
  readonly #listeners = new Set<(entry: Entry) => void>();
  #sequence = 0;

  constructor(path: string) {
    this.#db = new DatabaseSync(path, { timeout: BUSY_MS });
    const format = Number(this.#db.prepare("PRAGMA user_version").get()?.user_version);
    if (format > FORMAT) throw new Error(`${path} has format ${format}, and this version reads ${FORMAT}`);
    if (format === 0) {
      const columns = "sequence INTEGER PRIMARY KEY AUTOINCREMENT, key TEXT UNIQUE NOT NULL, entry BLOB NOT NULL";
      this.#db.exec(`CREATE TABLE IF NOT EXISTS entries (${columns}); PRAGMA user_version = ${FORMAT}`);
    }
    this.refresh();
  }

  /** Counts the changes of this copy. */
  get sequence(): number {
    return this.#sequence;
  }

  get installation(): Installation {
    const entry = this.#entries.get("installation");
    return entry?.$case === "Installation" ? entry.value : Installation.create();
  }

  /** Also if it was removed. */
  machine(id: string): Machine | undefined {
    const entry = this.#entries.get(`machine ${id}`);
    return entry?.$case === "Machine" ? entry.value : undefined;
  }

  /** The machine that has this key, unless it was removed. */
  member(keyHash: string): Machine | undefined {
    const machine = this.machine(machineIdOf(keyHash));
    return machine?.KeyHash === keyHash && machine.RemoveTime === 0 ? machine : undefined;
  }

  /** Removed ones included. */
  machines(): Machine[] {
    return [...this.#entries.values()].flatMap((it) => (it.$case === "Machine" ? it.value : []));
  }

  /** The servers of one region or of all, in the order in which they joined. */
  servers(region?: string, { withRemoved = false }: { readonly withRemoved?: boolean } = {}): Machine[] {
    return [...this.#servers.values()]
      .filter(({ Region, RemoveTime }) => (region ?? Region) === Region && (withRemoved || RemoveTime === 0))
      .sort((a, b) => a.JoinTime - b.JoinTime);
  }

  /** How many servers a region is to have: what its newest server was told. */
  sizeOf(region: string): number {
    return this.servers(region).at(-1)?.Servers ?? 0;
  }

  token(hash: string): JoinToken | undefined {
    const entry = this.#entries.get(`token ${hash}`);
    return entry?.$case === "Token" ? entry.value : undefined;
  }

  tokens(): JoinToken[] {
    return [...this.#entries.values()].flatMap((it) => (it.$case === "Token" ? it.value : []));
  }

  /** Merges the entries into the roster, all or none. Returns once they are on disk. */
  add(entries: readonly Entry[]): void {
    if (entries.every((entry) => this.#changedBy(entry) === undefined)) return;
    this.#db.exec("BEGIN IMMEDIATE");
    try {
      this.refresh();
      const replace = this.#db.prepare("REPLACE INTO entries (key, entry) VALUES (?, ?)");
      for (const entry of entries) {
        const changed = this.#changedBy(entry);
        if (changed !== undefined) replace.run(keyOf(entry), changed);
      }
      this.#db.exec("COMMIT");
    } finally {
      if (this.#db.isTransaction) this.#db.exec("ROLLBACK");
    }
    this.refresh();
  }

  /** A page of the entries that have changed after `sequence`, and the sequence that it reaches. */
  since(sequence: number): { readonly entries: Entry[]; readonly sequence: number } {
    const rows = this.#db
      .prepare("SELECT sequence, entry FROM entries WHERE sequence > ? ORDER BY sequence LIMIT ?")
      .all(sequence, PAGE_ENTRIES);
    const entries = rows.flatMap(({ entry }) => RosterRecord.decode(entry as Uint8Array).Kind ?? []);
    return { entries, sequence: Number(rows.at(-1)?.sequence ?? sequence) };
  }

  /** Reads what has been written to the file, by this process or another. */
  refresh(): void {
    for (let page = this.since(this.#sequence); page.sequence > this.#sequence; page = this.since(this.#sequence)) {
      this.#sequence = page.sequence;
      for (const entry of page.entries) {
        this.#entries.set(keyOf(entry), entry);
        if (isServer(entry)) this.#servers.set(entry.value.ID, entry.value);
      }
      for (const entry of page.entries) for (const listener of this.#listeners) listener(entry);
    }
  }

  /** Calls `listener` with each changed entry. It must not change the roster. Returns a function that unsubscribes. */
  onChange(listener: (entry: Entry) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves at the next change that `matters`, or when the signal aborts. */
  untilChange(matters: (entry: Entry) => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        unsubscribe();
        signal.removeEventListener("abort", end);
        resolve();
      };
      const unsubscribe = this.onChange((entry) => matters(entry) && end());
      signal.addEventListener("abort", end);
      if (signal.aborted) end();
    });
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  /** The encoded result of merging `entry`; undefined if that changes nothing. */
  #changedBy(entry: Entry): Uint8Array | undefined {
    const known = this.#entries.get(keyOf(entry));
    const encode = (Kind: Entry) => RosterRecord.encode({ Kind }).finish();
    if (known === undefined) return encode(entry);
    const merged = encode(merge(known, entry));
    return Buffer.compare(merged, encode(known)) === 0 ? undefined : merged;
  }
}

export function grpcAddressesOf(servers: readonly Machine[]): string[] {
  return servers.flatMap(({ Addresses }) => Addresses?.Grpc ?? []);
}

export function isServer(entry: Entry): entry is Entry & { $case: "Machine" } {
  return entry.$case === "Machine" && entry.value.Role === "server";
}

export function machineEntry(value: Machine): Entry {
  return { $case: "Machine", value };
}

export function tokenEntry(value: JoinToken): Entry {
  return { $case: "Token", value };
}
