/**
 * Applies each record of a region's logs as soon as it is stored, and checks the invariants. The witness's state is the
 * reference for all replicas, and the witness records which writes took effect.
 *
 * A log branches when it loses records and stores others in their place, and a rebuilt log continues some branch. So
 * the records form a tree. `state`, `effects` and `launches` belong to the branch that was appended to last.
 */
import type { LogIdentity } from "@steppe/log";
import { type Command, Entry, type Outcome } from "@steppe/proto";
import { prematurePlacements, violations } from "@steppe/scheduler/invariants";
import { DigestMismatchError, decodeSnapshot, State } from "@steppe/state";
import type { LogJudge } from "../log/store.ts";
import type { Reach } from "../situations.ts";
import { situationsOf } from "./entry-situations.ts";
import type { Machine } from "./machine.ts";
import type { Parts } from "./parts.ts";

/** A job registration that took effect. */
export interface Effect {
  readonly index: number;
  readonly mark: string;
}

export interface Launch {
  readonly job: string;
  /** The scheduled time, in Unix nanoseconds. */
  readonly tickNs: number;
  readonly child: string;
}

/**
 * A node in the tree of log records, which branches where a log lost records and stored others in their place. Stands
 * for the whole branch up to `index`.
 */
export interface Tip {
  readonly index: number;
  readonly before: Tip | undefined;
  /** The record or snapshot that produces this node's state. */
  readonly step: { readonly payload: Uint8Array } | { readonly snapshot: Uint8Array | undefined };
  readonly effects: readonly Effect[];
  readonly launches: readonly Launch[];
  /**
   * Replicas stop at or before this record with a digest mismatch: after the log had lost records, a leader wrote the
   * digest of a state that included them.
   */
  readonly isDead?: boolean;
}

type Fail = (check: string, text: string) => void;

/** Entries without a scheduler's plan rarely break a scheduler invariant, so only one in this many is checked. */
const UNPLANNED = 16;
const EMPTY_DIGEST = new State().digest.value;

export class Witness implements Omit<LogJudge, "reach"> {
  readonly #apply: Parts["apply"];
  readonly #fail: Fail;
  readonly #reach: Reach;
  /** Whether the log has lost records and has not been rebuilt yet. */
  readonly #isLost: () => boolean;
  /** By log index, the valid state digests: several if the log lost a record and stored another at that index. */
  readonly #digests: Map<number, Set<number>> = new Map();
  /** By state digest, the newest node in the tree of records that produces that state. */
  readonly #byDigest: Map<number, Tip> = new Map();
  /** The hashes of root keys and variables, by state digest. The digest covers them only at a renewal of the lease. */
  readonly #secrets: Map<number, string> = new Map();
  #state: State = new State();
  #tip: Tip | undefined;
  #effects: Effect[] = [];
  #launches: Launch[] = [];
  /** The highest index that any server has applied and persisted. */
  #served = 0;

  constructor(apply: Parts["apply"], fail: Fail, isLost: () => boolean, reach: Reach) {
    this.#reach = reach;
    this.#apply = apply;
    this.#fail = fail;
    this.#isLost = isLost;
  }

  get state(): State {
    return this.#state;
  }

  get lastServed(): number {
    return this.#served;
  }

  get effects(): readonly Effect[] {
    return this.#effects;
  }

  get launches(): readonly Launch[] {
    return this.#launches;
  }

  begun({ epoch, base }: LogIdentity, snapshot: Uint8Array | undefined): Tip {
    const tip = (before: Tip | undefined): Tip => {
      return { index: base, before, step: { snapshot }, effects: [], launches: [] };
    };
    if (snapshot === undefined) {
      if (epoch > 0) this.#fail("rebuild", `log ${epoch} has no snapshot`);
      return tip(undefined);
    }
    this.#reach("log rebuild");
    if (base < this.#served) this.#fail("rebuild", `log ${epoch} begins behind ${base}; ${this.#served} was served`);
    const digest = decodeSnapshot(snapshot).digest.value;
    const before = this.#byDigest.get(digest);
    if (before === undefined && digest !== EMPTY_DIGEST)
      this.#fail("rebuild", `log ${epoch} begins with a state that no log led to`);
    const made = tip(before);
    this.show(made);
    return made;
  }

  stored(before: Tip, index: number, payload: Uint8Array): Tip {
    const dead: Tip = { index, before, step: { payload }, effects: [], launches: [], isDead: true };
    if (before.isDead) return dead;
    this.show(before);
    const entry = Entry.decode(payload);
    const { lease } = this.#state;
    // Reads the commands before applying them, because a mutant `apply` may change them.
    const asSent = entry.Commands.map(sentOf);
    const applied = this.#applied(index, entry);
    if (applied === undefined) return dead;
    for (const situation of situationsOf(applied)) this.#reach(situation);
    const { outcomes } = applied;
    // A command that was split into chunks is complete only after `apply`.
    const whole = applied.entry.Commands.map(sentOf);
    const sent = asSent.map((command, i) => (command.kind === "CommandPiece" ? (whole[i] ?? command) : command));
    const claims = sent.some(({ kind }) => kind === "ClaimLease" || kind === "ReleaseLease");
    const effects: Effect[] = [];
    const launches: Launch[] = [];
    for (const [i, command] of sent.entries()) {
      const outcome = outcomes[i];
      if (outcome === undefined || outcome.Refusal !== undefined || outcome.Index !== index) continue;
      if (command.mark !== undefined) effects.push(this.#effectOf(index, command.mark));
      const launch = this.#launchOf(command, outcome);
      if (launch !== undefined) launches.push(launch);
      // An entry that claims or releases the leader's lease changes the term midway, so `lease`, which was read before
      // the entry, may not apply to the command.
      if (!claims) this.#checkTerm(index, command, lease, this.#state.time);
    }
    this.#effects.push(...effects);
    this.#launches.push(...launches);
    const tip: Tip = { index, before, step: { payload }, effects, launches };
    this.#tip = tip;
    this.#note(tip);
    if (sent.some(({ kind }) => kind === "ApplyPlan") || index % UNPLANNED === 0) this.#checkRules(index);
    return tip;
  }

  /**
   * Makes `state`, `effects` and `launches` those of the log history that ends at `shown`, by replaying its records.
   */
  show(shown: Tip | undefined): void {
    let tip = shown;
    while (tip?.isDead) tip = tip.before;
    if (tip === this.#tip || tip === undefined) return;
    const path: Tip[] = [];
    for (let at: Tip | undefined = tip; at !== undefined; at = at.before) path.push(at);
    path.reverse();
    this.#tip = tip;
    this.#effects = path.flatMap(({ effects }) => effects);
    this.#launches = path.flatMap(({ launches }) => launches);
    const begin = path.findLastIndex(({ step }) => "snapshot" in step);
    this.#state = new State();
    for (const { index, step } of path.slice(Math.max(0, begin))) {
      if ("payload" in step) this.#apply(this.#state, index, Entry.decode(step.payload));
      else if (step.snapshot !== undefined) this.#state = decodeSnapshot(step.snapshot);
    }
  }

  /** Returns to the empty state, after the region has lost all its data. */
  forget(): void {
    this.show({ index: 0, before: undefined, step: { snapshot: undefined }, effects: [], launches: [] });
    this.#served = 0;
  }

  /** Called when a server's replica has applied and persisted the entry at `index`. */
  served(index: number): void {
    this.#served = Math.max(this.#served, index);
  }

  /** Checks a replica's digest after it has applied the entry at `index`. */
  compare({ name }: Pick<Machine, "name">, index: number, digest: number): void {
    const expected = this.#digests.get(index);
    if (expected !== undefined && !expected.has(digest)) {
      this.#fail(
        "digest",
        `${name} has digest ${digest} at index ${index}; the log gives ${[...expected].join(" or ")}`,
      );
    }
  }

  compareSecrets({ name }: Pick<Machine, "name">, state: State): void {
    const expected = this.#secrets.get(state.digest.value);
    if (expected === undefined || expected === secretsOf(state)) return;
    this.#fail("secrets", `${name} has other keys or variables at index ${state.index} than the log gives`);
  }

  /** Applies the entry. Returns undefined on a digest mismatch after a log loss, when no replica can apply it. */
  #applied(index: number, entry: Entry): ReturnType<Parts["apply"]> | undefined {
    try {
      return this.#apply(this.#state, index, entry);
    } catch (error) {
      if (!(error instanceof DigestMismatchError && this.#isLost())) throw error;
      // The entry may be half applied, so the next `show` must rebuild the state.
      this.#tip = undefined;
      return undefined;
    }
  }

  #note(tip: Tip): void {
    const digest = this.#state.digest.value;
    this.#byDigest.set(digest, tip);
    this.#secrets.set(digest, secretsOf(this.#state));
    const known = this.#digests.get(tip.index);
    if (known === undefined) this.#digests.set(tip.index, new Set([digest]));
    else known.add(digest);
  }

  #checkRules(index: number): void {
    for (const violation of [...violations(this.#state), ...prematurePlacements(this.#state)])
      this.#fail("scheduler", `after entry ${index}: ${violation}`);
  }

  /** Checked at once, because the divergence that follows a doubled write could end the run before the final checks. */
  #effectOf(index: number, mark: string): Effect {
    const first = this.#effects.find((it) => it.mark === mark);
    if (first !== undefined) this.#fail("exactly once", `${mark} took effect in entries ${first.index} and ${index}`);
    return { index, mark };
  }

  #launchOf(command: Sent, outcome: Outcome): Launch | undefined {
    if (command.tick === undefined || outcome.JobID === "") return undefined;
    const launch: Launch = { ...command.tick, child: outcome.JobID };
    const other = this.#launches.find(({ job, tickNs }) => job === launch.job && tickNs === launch.tickNs);
    if (other !== undefined) {
      this.#fail(
        "periodic",
        `tick ${launch.tickNs / 1e9} of ${launch.job} launched ${other.child} and ${launch.child}`,
      );
    }
    return launch;
  }

  /** A command that carries a term may take effect only while the lease of that term is valid. */
  #checkTerm(index: number, { kind, term }: Sent, lease: State["lease"], timeNs: number): void {
    if (term === 0 || (lease?.Term === term && lease.Expires > timeNs)) return;
    this.#fail("lease", `entry ${index} did ${kind} for term ${term}, when the lease was of term ${lease?.Term}`);
  }
}

function secretsOf({ rootKeys, variables }: State): string {
  return `${rootKeys.byId.digest} ${variables.byKey.digest}`;
}

/** The fields of a command that the checks need. */
interface Sent {
  readonly kind: string | undefined;
  readonly term: number;
  readonly mark: string | undefined;
  /** Set for a periodic launch, unless it was forced. */
  readonly tick: Omit<Launch, "child"> | undefined;
}

function sentOf({ Kind }: Command): Sent {
  const term = (Kind?.value as { Term?: number } | undefined)?.Term ?? 0;
  const mark = Kind?.$case === "RegisterJob" ? Kind.value.Job?.Meta.mark : undefined;
  const isTick = Kind?.$case === "LaunchPeriodic" && !Kind.value.Forced;
  const tick = isTick ? { job: Kind.value.JobID, tickNs: Kind.value.LaunchTime } : undefined;
  return { kind: Kind?.$case, term, mark, tick };
}
