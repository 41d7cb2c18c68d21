/**
 * Partitions a server's NATS node from the other two nodes, which continue, under a new leader if necessary. The server
 * gets stale responses from the partitioned node until it reconnects to another node.
 */
import { ReadLeases } from "@steppe/log";
import type { SeededRandom } from "../kernel/random.ts";
import { type CutOffAs, ELECTION_MS } from "../log/cut-off-node.ts";
import type { Region, World } from "../world/world.ts";

export interface NatsNodeCutOff {
  readonly kind: "nats-node-cut-off";
  readonly machine: string;
  readonly as: CutOffAs;
  /** How long the other two nodes take to elect a leader, if they need to. */
  readonly electionMs: number;
  /**
   * The other servers start the election early, without waiting for NATS's timeout. `electionMs` then counts from the
   * expiry of the read leases that they have granted: their promises to start no election.
   */
  readonly isEarly?: boolean;
}

/** The delay between a server's request for an early election and its NATS node's becoming a Raft candidate. */
const CAMPAIGN_MS = [100, 800] as const;
/**
 * For how long after the partition the followers' earlier responses still reach the leader of an outside NATS, which
 * the servers do not run themselves. Only the servers' own NATS has read leases to make that delay harmless.
 */
const LATE_MS = 6000;

/**
 * The durations are realistic: a server leaves its NATS node after 10 s without hearing from a leader, and a leader
 * that was replaced without noticing (`outvoted`) learns of its successor within 2 s.
 */
export function drawNatsNodeCutOff(random: SeededRandom, machine: string): NatsNodeCutOff & { readonly forMs: number } {
  const as = random.pick<CutOffAs>(["leader", "leader", "follower", "outvoted"]);
  const forMs = Math.round(as === "outvoted" ? random.between(300, 2000) : random.between(5000, 12_000));
  const isEarly = as === "leader" && forMs % 2 === 0;
  const [least, most] = isEarly ? CAMPAIGN_MS : ELECTION_MS;
  const electionMs = as === "leader" ? Math.round(random.between(least, most)) : 0;
  return { kind: "nats-node-cut-off", machine, as, electionMs, isEarly, forMs };
}

/** Returns a function that ends the fault. */
export function cutOffNatsNode(
  { network, kernel }: World,
  { logs }: Region,
  { machine, as, electionMs, isEarly }: NatsNodeCutOff,
): () => void {
  const isOfBoth = (place: string) => place === machine || place === logs.place;
  const connect = network.cut((from, to) => isOfBoth(from) && isOfBoth(to));
  const last = isEarly ? lastReadLeases(logs.leader, kernel.nowMs) : undefined;
  const lateMs = logs.isOutside && as === "leader" ? LATE_MS : 0;
  const move = logs.cutOff(machine, { as, leases: last?.held, lateMs }, kernel.nowMs);
  const elect = as === "follower" ? () => undefined : logs.fault({ stalled: true });
  kernel.after((last?.grantedForMs ?? 0) + electionMs, `${logs.place} election`, elect);
  return () => {
    elect();
    move();
    connect();
  };
}

/**
 * The worst case: the partitioned server has renewed its read leases (the other servers' promises to start no election)
 * just before the cut, and the other servers notice the cut at once.
 */
function lastReadLeases(leader: string, nowMs: number): { readonly held: ReadLeases; readonly grantedForMs: number } {
  const [held, grantor] = [new ReadLeases(Number.NEGATIVE_INFINITY), new ReadLeases(Number.NEGATIVE_INFINITY)];
  const nodes = [leader, "second", "third"];
  for (const node of nodes) if (grantor.grant(nowMs)) held.received(node, nowMs, nodes);
  return { held, grantedForMs: grantor.grantedUntilMs - nowMs };
}
