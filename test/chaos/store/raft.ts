// Raft with pre-votes and a leader lease, for exactly three members: any one peer completes a majority.
//
// 1. A member neither votes nor campaigns within ELECTION_MS of its start, or of hearing from a leader.
// 2. A lease ends LEASE_MS after the sending of an append that a peer answered. By 1, no other leader exists until then.
// 3. Positions in the log are lengths: `commit` is the number of committed entries.
import type { Disk, Entry } from "./disk.ts";
import { type Command, NOOP, type State } from "./state.ts";
import { is } from "./variants.ts";

const MEMBERS = ["us", "eu", "ap"];
/** Only this member starts the first election, so that a test can aim a fault at the leader. */
const FOUNDER = "eu";
/** The leader sends only on ticks, which bounds the CPU time and makes catching up take a moment. */
export const TICK_MS = 50;
const LEASE_MS = 1_000;
const ELECTION_MS = 1_500;
/** Log entries per message: few enough to fit in one packet. */
const BATCH = 12;

type Body =
  | { readonly type: "campaign"; readonly isPreVote: boolean; readonly length: number; readonly lastTerm: number }
  | { readonly type: "vote"; readonly isPreVote: boolean; readonly isGranted: boolean }
  | Append
  /** `length` is how much of the log matches or, after a refusal, where to try next. */
  | { readonly type: "appended"; readonly isAccepted: boolean; readonly length: number; readonly sentMs: number }
  | { readonly type: "propose"; readonly command: Command }
  | { readonly type: "read"; readonly id: string }
  | { readonly type: "readable"; readonly id: string; readonly commit: number };

interface Append {
  readonly type: "append";
  readonly after: number;
  readonly afterTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  readonly sentMs: number;
}

export type Message = Body & { readonly from: string; readonly term: number };
type Received<Type> = Extract<Message, { type: Type }>;

interface Progress {
  sent: number;
  leaseEndMs: number;
}

export class Raft {
  readonly name: string;
  readonly disk: Disk;
  readonly state: State;
  role: "follower" | "pre-candidate" | "candidate" | "leader" = "follower";
  leader: string | undefined;
  /** Committed entries are applied at once. */
  commit = 0;
  /** For each read in progress, the commit index that it must wait for: Infinity until the leader responds. */
  readonly reads = new Map<string, number>();
  readonly #peers: readonly string[];
  readonly #transmit: (to: string, message: Message) => void;
  #followers = new Map<string, Progress>();
  #heardMs = performance.now();
  #electionMs = nextElectionMs();
  #electedMs = 0;

  constructor(name: string, disk: Disk, state: State, transmit: (to: string, message: Message) => void) {
    this.name = name;
    this.disk = disk;
    this.state = state;
    this.#peers = MEMBERS.filter((it) => it !== name);
    this.#transmit = transmit;
    if (is("double-replay")) for (const entry of disk.log) state.execute(entry);
  }

  get hasLease(): boolean {
    const nowMs = performance.now();
    return this.role === "leader" && [...this.#followers.values()].some(({ leaseEndMs }) => nowMs < leaseEndMs);
  }

  get hasFailedOver(): boolean {
    return this.#termAt(this.disk.log.length) > this.#termAt(1);
  }

  get uncommitted(): Entry[] {
    return this.disk.log.slice(this.commit);
  }

  send(to: string, body: Body): void {
    const message = { ...body, from: this.name, term: this.disk.term };
    if (to === this.name) this.receive(message);
    else this.#transmit(to, message);
  }

  tick(): void {
    const nowMs = performance.now();
    if (is("restless-leader") && this.role === "leader" && nowMs > this.#electedMs + 4_000) this.#follow(undefined);
    if (this.role === "leader") for (const [peer, progress] of this.#followers) this.#replicate(peer, progress);
    else if (nowMs > this.#electionMs) this.#campaign(!is("vote-for-old-log"));
  }

  receive(message: Message): void {
    const hasLeader = this.hasLease || performance.now() < this.#heardMs + ELECTION_MS;
    if (message.type === "campaign" && hasLeader && !is("vote-for-old-log")) return;
    if (message.term > this.disk.term) {
      this.disk.setTerm(message.term, undefined);
      this.#follow(undefined);
    }
    if (message.type === "campaign") this.#onCampaign(message);
    else if (message.type === "append") this.#onAppend(message);
    else if (message.term < this.disk.term) return;
    else if (message.type === "vote") this.#onVote(message);
    else if (message.type === "readable") this.#onReadable(message);
    else if (this.role !== "leader") return;
    else if (message.type === "appended") this.#onAppended(message);
    else if (message.type === "propose") this.#onPropose(message);
    else this.#onRead(message);
  }

  #follow(leader: string | undefined): void {
    this.role = "follower";
    this.leader = leader;
    this.#electionMs = nextElectionMs();
  }

  #campaign(isPreVote: boolean): void {
    const { term, log } = this.disk;
    if (term === 0 && this.name !== FOUNDER) return;
    if (is("no-second-election") && log.length > 0) return;
    this.role = isPreVote ? "pre-candidate" : "candidate";
    this.leader = undefined;
    this.#electionMs = nextElectionMs();
    if (!isPreVote) this.disk.setTerm(term + 1, this.name);
    for (const peer of this.#peers)
      this.send(peer, { type: "campaign", isPreVote, length: log.length, lastTerm: this.#termAt(log.length) });
  }

  #onCampaign({ from, term, isPreVote, length, lastTerm }: Received<"campaign">): void {
    const { log, vote = from } = this.disk;
    const isUpToDate = (lastTerm - this.#termAt(log.length) || length - log.length) >= 0 || is("vote-for-old-log");
    const isGranted = term === this.disk.term && isUpToDate && (isPreVote || vote === from);
    if (isGranted && !isPreVote) {
      this.disk.setTerm(term, from);
      this.#follow(undefined);
    }
    this.send(from, { type: "vote", isPreVote, isGranted });
  }

  #onVote({ isPreVote, isGranted }: Received<"vote">): void {
    if (!isGranted || this.role !== (isPreVote ? "pre-candidate" : "candidate")) return;
    if (isPreVote) this.#campaign(false);
    else this.#lead();
  }

  #lead(): void {
    const { term, log } = this.disk;
    this.role = "leader";
    this.leader = this.name;
    this.#electedMs = performance.now();
    this.#followers = new Map(this.#peers.map((it) => [it, { sent: log.length, leaseEndMs: 0 }]));
    // Entries of earlier terms are committed only through an entry of the current term.
    this.disk.put(log.length, { ...NOOP, term });
  }

  #onPropose({ command }: Received<"propose">): void {
    const { term, log } = this.disk;
    if (is("read-only-after-failover") && this.hasFailedOver) return;
    this.disk.put(log.length, { ...command, term });
    if (is("minority-commit")) this.#commitTo(log.length);
  }

  #replicate(peer: string, progress: Progress): void {
    const { log } = this.disk;
    const after = progress.sent;
    const entries = is("never-catches-up") && log.length - after > 30 ? [] : log.slice(after, after + BATCH);
    progress.sent += entries.length;
    const afterTerm = this.#termAt(after);
    this.send(peer, { type: "append", after, afterTerm, entries, commit: this.commit, sentMs: performance.now() });
  }

  #onAppend({ from, term, after, afterTerm, entries, commit, sentMs }: Received<"append">): void {
    const { log } = this.disk;
    const isCurrent = term === this.disk.term;
    if (isCurrent) {
      this.#follow(from);
      this.#heardMs = performance.now();
    }
    if (is("gap-skipped")) while (log.length < after) this.disk.put(log.length, { ...NOOP, term: afterTerm });
    const isAccepted = isCurrent && this.#termAt(after) === afterTerm;
    const length = isAccepted ? after + entries.length : Math.max(0, Math.min(log.length, after - BATCH));
    if (isAccepted) {
      for (const [n, entry] of entries.entries()) this.#store(after + n, entry);
      this.#commitTo(Math.min(commit, length));
    }
    this.send(from, { type: "appended", isAccepted, length, sentMs: isCurrent ? sentMs : -LEASE_MS });
  }

  #store(position: number, entry: Entry): void {
    const { log } = this.disk;
    if (log[position]?.term === entry.term) return;
    if (is("no-rollback")) for (const it of log.slice(position)) if (it.op === "add") this.state.apply(it);
    this.disk.put(position, entry);
    // Only a bug overwrites committed entries. The member then carries on.
    this.commit = Math.min(this.commit, position);
  }

  #onAppended({ from, isAccepted, length, sentMs }: Received<"appended">): void {
    const progress = this.#followers.get(from);
    if (progress === undefined) return;
    progress.leaseEndMs = Math.max(progress.leaseEndMs, sentMs + LEASE_MS);
    if (!isAccepted) progress.sent = Math.min(progress.sent, length);
    else if (this.#termAt(length) === this.disk.term) this.#commitTo(length);
  }

  #commitTo(length: number): void {
    for (const entry of this.disk.log.slice(this.commit, length)) this.state.apply(entry);
    this.commit = Math.max(this.commit, length);
  }

  #onRead({ from, id }: Received<"read">): void {
    if (is("reads-fail-for-ever") && this.hasFailedOver) return;
    if (!this.hasLease && !is("stale-leader-reads")) return;
    // Until it has committed in its own term, a leader does not know what its predecessor committed.
    if (this.#termAt(this.commit) === this.disk.term) this.send(from, { type: "readable", id, commit: this.commit });
  }

  #onReadable({ id, commit }: Received<"readable">): void {
    if (this.reads.get(id) === Infinity) this.reads.set(id, commit);
  }

  /** The term of the last of the first `length` entries, or 0. */
  #termAt(length: number): number {
    return this.disk.log[length - 1]?.term ?? 0;
  }
}

function nextElectionMs(): number {
  return performance.now() + ELECTION_MS * (1 + Math.random());
}
