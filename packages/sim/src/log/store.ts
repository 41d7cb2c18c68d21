/**
 * A region's simulated NATS cluster: its logs and their snapshots. Each rebuild of the region's log creates a new log,
 * with a higher epoch number. The cluster can be down, lack a leader, or lose acknowledged records. `log-end.ts` and
 * `logs-end.ts` are its clients.
 */
import { type LogIdentity, sameLog } from "@steppe/log";
import type { Kernel } from "../kernel/kernel.ts";
import type { SeededRandom } from "../kernel/random.ts";
import type { Reach } from "../situations.ts";
import type { Tip } from "../world/witness.ts";
import { type CutOff, CutOffNode, copy } from "./cut-off-node.ts";
import { LogStream, type StreamInfo } from "./stream.ts";

/** The outcome of an append that reaches the cluster. */
export type Fate =
  /** `acknowledged` is false if the acknowledgement is lost. */
  | { readonly kind: "stored"; readonly index: number; readonly acknowledged: boolean }
  /** Definitely not stored: the stream has no leader, or is sealed or missing. */
  | { readonly kind: "refused"; readonly sealed: boolean }
  /** No response is sent. The record is lost, or is stored after the next election. */
  | { readonly kind: "dropped" };

/** A temporary fault of a region's NATS cluster. It affects the current log, and any log that a rebuild replaced. */
export interface LogFault {
  /** No leader: nothing is stored. */
  readonly stalled?: boolean;
  /** The probability that a stored record is not acknowledged. */
  readonly ackLoss?: number;
  /** The probability that a record is stored twice, as when a client library retries. */
  readonly doubled?: number;
  /** The maximum extra delay of an append, and of its acknowledgement. */
  readonly slowMs?: number;
  /** Appends are stored one after another, and each takes this long. So a resent entry delays those behind it. */
  readonly syncMs?: number;
  /** Readers receive one record at a time, each after this delay. */
  readonly recordMs?: number;
  /** The probability that an append that arrives during an election is stored by the new leader. */
  readonly keptByNext?: number;
  /** The cluster is down: reads and writes fail, and all connections break. */
  readonly down?: boolean;
}

export interface KeptSnapshot {
  readonly index: number;
  readonly data: Uint8Array;
}

/** Observes every new log and every stored record. */
export interface LogJudge {
  readonly reach: Reach;
  /** Called when a record is appended. `tip` stands for the log's history so far; returns the tip with the record. */
  stored(tip: Tip, index: number, payload: Uint8Array): Tip;
  /** Called when a log is created, with the snapshot that it starts from. */
  begun(identity: LogIdentity, snapshot: Uint8Array | undefined): Tip;
}

/** The full contents of the NATS cluster's disks. */
export interface Backup {
  readonly streams: readonly LogStream[];
  readonly snapshots: ReadonlyMap<string, KeptSnapshot>;
}

export class LogStore {
  readonly place: string;
  /** Whether this is an outside NATS, which the servers do not run themselves. */
  readonly isOutside: boolean;
  readonly #random: SeededRandom;
  readonly #judge: LogJudge;
  readonly #faults: Set<LogFault> = new Set();
  readonly #listeners: Set<() => void> = new Set();
  /** Ascending by epoch. */
  #streams: LogStream[] = [];
  #snapshots: Map<string, KeptSnapshot> = new Map();
  /** Unacknowledged records that the next leader will store once it is elected. */
  #limbo: { readonly stream: LogStream; readonly payload: Uint8Array }[] = [];
  /** The appends that wait for a slow disk. The first is being synced. */
  readonly #unsynced: (() => void)[] = [];
  #made = 0;
  #restarts = 0;
  #breaks = 0;
  #elections = 0;
  #lagging = 0;
  /** The partitioned NATS nodes, by the name of the machine that is connected to each. */
  readonly #cutOff: Map<string, CutOffNode> = new Map();
  /** How many times each machine has reconnected to another NATS node. */
  readonly #moves: Map<string, number> = new Map();
  /** The log has lost acknowledged records, and the region has not rebuilt it yet. */
  isLost = false;
  /** The logs that have lost records, by epoch. */
  readonly #lostEpochs: Set<number> = new Set();

  constructor(place: string, isOutside: boolean, random: SeededRandom, judge: LogJudge) {
    this.place = place;
    this.isOutside = isOutside;
    this.#random = random;
    this.#judge = judge;
  }

  get streams(): readonly LogStream[] {
    return this.#streams;
  }

  /** The log of the latest rebuild, which has the largest epoch, sealed or not. */
  get newest(): LogStream | undefined {
    return this.#streams.at(-1);
  }

  /** How many times all connections to the cluster have broken. */
  get restarts(): number {
    return this.#restarts;
  }

  /** How many times the log's leader may have changed for this machine: elections, restarts and reconnections. */
  breaksOf(machine: string): number {
    return this.#breaks + (this.#moves.get(machine) ?? 0);
  }

  /** The name of the node that leads, or that led last. */
  get leader(): string {
    return `leader ${this.#elections}`;
  }

  get hasLeader(): boolean {
    return ![...this.#faults].some(({ stalled, down }) => stalled === true || down === true);
  }

  get isDown(): boolean {
    return [...this.#faults].some(({ down }) => down === true);
  }

  get recordMs(): number {
    return Math.max(0, ...[...this.#faults].map(({ recordMs }) => recordMs ?? 0));
  }

  get slowMs(): number {
    return Math.max(0, ...[...this.#faults].map(({ slowMs }) => slowMs ?? 0));
  }

  get syncMs(): number {
    return Math.max(0, ...[...this.#faults].map(({ syncMs }) => syncMs ?? 0));
  }

  breakConnections(): void {
    this.#restarts += 1;
    this.#breaks += 1;
    this.#changed();
  }

  fault(fault: LogFault): () => void {
    this.#faults.add(fault);
    if (fault.down) this.breakConnections();
    return () => {
      const had = this.hasLeader;
      this.#faults.delete(fault);
      if (this.hasLeader && !had) this.#elected();
      this.#changed();
    };
  }

  /** The leader's stream info. A newly elected leader may not have applied all committed records yet. */
  about(log: LogIdentity): StreamInfo | undefined {
    const stream = this.find(log);
    if (stream === undefined) return undefined;
    const members = [copy(this.leader, true, 0), copy("second", false, 100), copy("third", false, 100)];
    return { ...stream.info(Math.max(stream.firstIndex - 1, stream.lastIndex - this.#lagging)), members };
  }

  /** The machine's NATS node, if that node is currently partitioned from the cluster. */
  cutOffNodeOf(machine: string): CutOffNode | undefined {
    return this.#cutOff.get(machine);
  }

  /** Partitions the machine's NATS node. The returned function reconnects the machine to another node. */
  cutOff(machine: string, how: CutOff, nowMs: number): () => void {
    const { streams } = this.backup();
    this.#cutOff.set(machine, new CutOffNode(`${this.place}-cut-off`, streams, this.leader, how, nowMs, this.#random));
    return () => {
      this.#cutOff.delete(machine);
      this.#moves.set(machine, (this.#moves.get(machine) ?? 0) + 1);
      this.#changed();
    };
  }

  /** Makes the leader report `records` fewer records than it has, until the returned function is called. */
  lag(records: number): () => void {
    this.#lagging = records;
    return () => {
      this.#lagging = 0;
    };
  }

  hasLost(epoch: number): boolean {
    return this.#lostEpochs.has(epoch);
  }

  find(log: LogIdentity): LogStream | undefined {
    return this.#streams.find(({ identity }) => sameLog(identity, log));
  }

  /** Creates the first log or a rebuilt log. Returns false if a log with the same epoch number already exists. */
  create(identity: LogIdentity): boolean {
    if (this.#streams.some((stream) => stream.identity.epoch === identity.epoch)) return false;
    this.#made += 1;
    const origin = this.#judge.begun(identity, this.snapshotOf(identity)?.data);
    this.#streams.push(new LogStream(identity, String(this.#made), origin));
    this.#streams.sort((a, b) => a.identity.epoch - b.identity.epoch);
    this.isLost = false;
    this.#changed();
    return true;
  }

  seal(log: LogIdentity): void {
    const stream = this.find(log);
    if (stream !== undefined) stream.sealed = true;
    this.#changed();
  }

  /** Calls `append` once the disk has synced this record and all that arrived before it: at once, unless it is slow. */
  afterSync(kernel: Kernel, append: () => void): void {
    if (this.#unsynced.push(append) === 1) this.#syncNext(kernel);
  }

  append(stream: LogStream | undefined, payload: Uint8Array): Fate {
    const faults = [...this.#faults];
    if (!this.hasLeader) return this.#leaderless(stream, payload);
    if (stream === undefined || stream.sealed) return { kind: "refused", sealed: stream !== undefined };
    this.#store(stream, payload);
    // A leader that acknowledges an append has caught up with all earlier records.
    this.#lagging = 0;
    const index = stream.lastIndex;
    if (faults.some(({ doubled }) => this.#random.chance(doubled ?? 0))) this.#store(stream, payload);
    const acknowledged = !faults.some(({ ackLoss }) => this.#random.chance(ackLoss ?? 0));
    if (!acknowledged) this.#judge.reach("lost acknowledgement");
    return { kind: "stored", index, acknowledged };
  }

  truncate(log: LogIdentity, index: number): void {
    this.find(log)?.truncate(index);
  }

  snapshotOf(log: LogIdentity): KeptSnapshot | undefined {
    return this.#snapshots.get(keyOf(log));
  }

  keepSnapshot(log: LogIdentity, snapshot: KeptSnapshot): void {
    if (snapshot.index >= (this.snapshotOf(log)?.index ?? 0)) this.#snapshots.set(keyOf(log), snapshot);
  }

  backup(): Backup {
    return { streams: this.#streams.map((stream) => stream.copy()), snapshots: new Map(this.#snapshots) };
  }

  /** Replaces all the cluster's data with the backup. */
  restore({ streams, snapshots }: Backup): void {
    this.#streams = streams.map((stream) => stream.copy());
    this.#snapshots = new Map(snapshots);
    this.#lost();
  }

  /** Drops the newest log's records after index `last`. */
  loseTail(last: number): void {
    this.newest?.loseTail(last);
    this.#lost();
  }

  /** Recreates the newest log empty, and drops all other logs and all snapshots. */
  loseRecords(): void {
    this.#made += 1;
    this.#streams = this.#streams.slice(-1).map((newest) => newest.emptied(String(this.#made)));
    this.#snapshots.clear();
    this.#lost();
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #syncNext(kernel: Kernel): void {
    const ms = this.syncMs;
    const synced = () => {
      if (ms > 0) this.#judge.reach("slow log sync");
      this.#unsynced.shift()?.();
      if (this.#unsynced.length > 0) this.#syncNext(kernel);
    };
    if (ms === 0) synced();
    else kernel.after(ms, `${this.place} sync`, synced);
  }

  #lost(): void {
    this.isLost = true;
    for (const { identity } of this.#streams) this.#lostEpochs.add(identity.epoch);
    this.#limbo = [];
    this.#changed();
  }

  #leaderless(stream: LogStream | undefined, payload: Uint8Array): Fate {
    const kept = Math.max(0, ...[...this.#faults].map(({ keptByNext }) => keptByNext ?? 0));
    if (stream !== undefined && this.#random.chance(kept)) {
      this.#limbo.push({ stream, payload });
      return { kind: "dropped" };
    }
    return this.#random.chance(0.5) ? { kind: "refused", sealed: false } : { kind: "dropped" };
  }

  #elected(): void {
    this.#breaks += 1;
    this.#elections += 1;
    for (const { stream, payload } of this.#limbo.splice(0)) if (!stream.sealed) this.#store(stream, payload);
  }

  #store(stream: LogStream, payload: Uint8Array): void {
    stream.add(payload, this.#judge.stored(stream.tip, stream.lastIndex + 1, payload));
    this.#changed();
  }

  #changed(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

function keyOf({ epoch, id }: LogIdentity): string {
  return `${epoch} ${id}`;
}
