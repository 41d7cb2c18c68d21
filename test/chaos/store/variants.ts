// Every variant of the store. Search the other files for a name to find its switch.

/** What a violation is about. `verdicts.ts` recognizes each kind in Steppe's results. */
export type Kind =
  | "lost"
  | "vanished"
  | "diverged"
  | "doubled"
  | "never written"
  | "stale read"
  | "lost update"
  | "two holders"
  | "no write"
  | "no read"
  | "no holder"
  | "vanished commit"
  | "partial commit"
  | "not isolated"
  | Refusal;

/** Why a run cannot observe a bug. Such a run must end with an error, and not pass. */
export type Refusal = "uncovered data" | "unreadable reply";

interface Variant {
  /** Relative to this directory. */
  readonly scenario: string;
  readonly description: string;
  /** A bug must cause this kind of violation, and may cause others too. A correct variant has none. */
  readonly kind?: Kind | undefined;
  /** Faults that show the bug, for `steppe chaos run`. The first leader is in eu. */
  readonly faults: readonly string[];
}

const PARTITION = ["partition eu -at 2s -for 10s"];
const PARTITION_US = ["partition us -at 2s -for 10s"];
const FREEZE_US = ["freeze us -at 2s -for 10s"];
const CRASH = ["crash eu -at 2s -for 10s"];
const CRASH_AP = ["crash ap -at 2s -for 5s"];
const CRASH_EACH = ["crash eu -at 2s -for 3s", "crash us -at 10s -for 3s", "crash ap -at 18s -for 3s"];
const ONE_OF_EACH = ["partition eu -at 2s -for 8s", "freeze us -at 14s -for 6s", "crash ap -at 24s -for 5s"];
const CRASH_PRIMARY = ["crash eu/client-1 -at 2s -for 2s"];
const POWER_LOSS = ["power-loss eu/client-1 -at 2s -for 2s"];
/** Each outage is one chance to hit a window of milliseconds. */
const sixTimes = (kind: string): string[] =>
  [2, 7, 12, 17, 22, 27].map((at) => `${kind} eu/client-1 -at ${at}s -for 1s`);
const SIX_CRASHES = sixTimes("crash");
const SIX_POWER_LOSSES = sixTimes("power-loss");
const BOTH_OUTAGES = [...CRASH_PRIMARY, "power-loss eu/client-1 -at 10s -for 2s"];

const scenario = "scenario.hcl";
const primary = (kind: Kind | undefined, faults: readonly string[], description: string): Variant => ({
  scenario: "primary/scenario.hcl",
  description,
  kind,
  faults,
});
const correct = (description: string): Variant => ({ scenario, description, faults: ONE_OF_EACH });
const bug = (kind: Kind, faults: readonly string[], description: string): Variant => ({
  scenario,
  description,
  kind,
  faults,
});

// biome-ignore format: a table
export const VARIANTS = {
  "plain": correct("Raft, with nothing switched on."),
  "slow-to-converge": correct("Set reads are local, and lag by 5 s."),
  "slow-to-restart": correct("A restart takes 20 s."),
  "refusing-secondaries": correct("Only the leader accepts reads and writes."),
  "timing-out": correct("One request in ten gets no reply, and half of those take effect."),
  "restless-leader": correct("Each leader resigns after 4 s."),

  "early-ack": bug("lost", PARTITION, "The leader acknowledges an addition once its own log has it."),
  "minority-commit": bug("lost", PARTITION, "The leader commits without a majority."),
  "no-log-on-disk": bug("lost", CRASH, "Only the positions of entries reach the disk, and not their commands."),
  "vote-for-old-log": bug("lost", FREEZE_US, "Any candidate with a higher term gets the vote."),
  "never-catches-up": bug("lost", PARTITION, "A follower that is far behind gets no entries, and serves its old set."),
  "gap-skipped": bug("lost", PARTITION, "A follower skips the entries that it has missed."),
  "dropped-retry": bug("lost", PARTITION, "A retry is acknowledged as a duplicate of an uncommitted entry."),
  "reused-request-ids": bug("lost", CRASH, "Request IDs start over at a restart, so new writes pass for duplicates."),
  "dirty-set-reads": bug("vanished", PARTITION, "The leader's set reads include uncommitted additions."),
  "no-rollback": bug("diverged", PARTITION, "A deposed leader keeps its uncommitted additions, so replicas diverge."),
  "doubled-retry": bug("doubled", PARTITION, "The retry of an addition is applied again."),
  "double-replay": bug("doubled", CRASH, "A restart applies the log, and the first commit applies it again."),
  "false-failure": bug("never written", PARTITION, "A write that timed out is reported as failed."),
  "corrupt-value": bug("never written", CRASH, "A restart accepts a torn value from the log."),
  "stale-follower-reads": bug("stale read", PARTITION_US, "A follower without a leader reads its own copy."),
  "stale-leader-reads": bug("stale read", PARTITION, "A deposed leader serves reads without its lease."),
  "stale-after-restart": bug("stale read", CRASH, "For 5 s after a restart, reads return what was on disk."),
  "dirty-register-reads": bug("stale read", PARTITION, "A leader without a majority returns an uncommitted write."),
  "lost-update": bug("lost update", PARTITION, "After a failover, a cas is compared locally and sent as a write."),
  "split-brain": bug("two holders", PARTITION, "A cut-off leader keeps claiming the role."),
  "split-brain-timeouts": bug("two holders", PARTITION, "The same, and every third question about the role times out."),
  "read-only-after-restart": bug("no write", CRASH_EACH, "A restarted member refuses writes for ever."),
  "read-only-after-failover": bug("no write", PARTITION, "Every leader but the first drops all writes."),
  "no-second-election": bug("no write", CRASH, "No member campaigns once there has been a leader."),
  "member-never-serves": bug("no read", CRASH_AP, "After a restart, the member in ap refuses all clients for ever."),
  "reads-fail-for-ever": bug("no read", PARTITION, "No leader but the first confirms a read."),
  "role-never-claimed": bug("no holder", PARTITION, "No leader but the first claims the role."),

  "plain-primary": primary(undefined, BOTH_OUTAGES, "A primary that syncs each write, and a follower."),
  "buffered-ack": primary("lost", SIX_CRASHES, "Acknowledges at once, and writes its buffer out every 10 ms."),
  "late-sync": primary("lost", SIX_POWER_LOSSES, "Acknowledges once it has written, and syncs every 10 ms."),
  "late-loss": primary("lost", CRASH_PRIMARY, "Drops a value 15 s after a restart."),
  "no-keepalive": primary("lost", POWER_LOSS, "The follower waits for ever on a connection that is silent."),
  "forgetful-register": primary("stale read", CRASH_PRIMARY, "The register is only in memory."),
  "visible-before-logged": primary("vanished commit", SIX_CRASHES, "Readers see a transaction up to 0.3 s before it is logged."),
  "torn-transaction": primary("partial commit", SIX_CRASHES, "The appends of a transaction are logged 20 ms apart."),
  "unchecked-append": primary("not isolated", CRASH_PRIMARY, "A transaction reads, pauses for 0.1 s, and appends unchecked."),
  "chatty-append": primary("unreadable reply", CRASH_PRIMARY, "The same, and each append adds a line to the reply."),
  "data-elsewhere": primary("uncovered data", POWER_LOSS, "Never syncs, and keeps its data outside the allocation."),
} as const;

export type VariantName = keyof typeof VARIANTS;

export const NAMES = Object.keys(VARIANTS) as VariantName[];

export function variantNamed(name: string | undefined): VariantName {
  const found = NAMES.find((it) => it === name);
  if (found === undefined) throw new Error(`Unknown variant "${name}". Use one of: ${NAMES.join(", ")}.`);
  return found;
}

/** Whether this process runs the variant. */
export function is(name: VariantName): boolean {
  return process.env.STORE_VARIANT === name;
}
