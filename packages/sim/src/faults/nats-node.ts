/**
 * The NATS node that a server is connected to is cut off from the other two. They go on, under another leader if need
 * be; the server is answered by a node that knows nothing of that, until it goes to another one.
 */
import { ReadLeases } from "@steppe/log";
import type { SeededRandom } from "../kernel/random.ts";
import { type CutOffAs, ELECTION_MS } from "../log/cut-off-node.ts";
import type { Region, World } from "../world/world.ts";

export interface NatsNodeCutOff {
  readonly kind: "nats-node-cut-off";
  readonly machine: string;
  readonly as: CutOffAs;
  /** How long the others take to elect a leader, where they have to. */
  readonly electionMs: number;
  /** They start the election themselves, and `electionMs` counts from when their read leases have expired. */
  readonly isEarly?: boolean;
}

/** From the request for an election until a node campaigns. */
const CAMPAIGN_MS = [100, 800] as const;
/** Of the followers' answers in an outside NATS, where no read lease bounds the delay. */
const LATE_MS = 6000;

/** Servers leave a node after 10 s without word from a leader; one that was outvoted hears of it within 2 s. */
export function drawNatsNodeCutOff(random: SeededRandom, machine: string): NatsNodeCutOff & { readonly forMs: number } {
  const as = random.pick<CutOffAs>(["leader", "leader", "follower", "outvoted"]);
  const forMs = Math.round(as === "outvoted" ? random.between(300, 2000) : random.between(5000, 12_000));
  const isEarly = as === "leader" && forMs % 2 === 0;
  const [least, most] = isEarly ? CAMPAIGN_MS : ELECTION_MS;
  const electionMs = as === "leader" ? Math.round(random.between(least, most)) : 0;
  return { kind: "nats-node-cut-off", machine, as, electionMs, isEarly, forMs };
}

/** Returns what ends it. */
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

/** The worst case: the server has renewed its leases just before the cut, and the others notice the cut at once. */
function lastReadLeases(leader: string, nowMs: number): { readonly held: ReadLeases; readonly grantedForMs: number } {
  const [held, grantor] = [new ReadLeases(Number.NEGATIVE_INFINITY), new ReadLeases(Number.NEGATIVE_INFINITY)];
  const nodes = [leader, "second", "third"];
  for (const node of nodes) if (grantor.grant(nowMs)) held.received(node, nowMs, nodes);
  return { held, grantedForMs: grantor.grantedUntilMs - nowMs };
}
