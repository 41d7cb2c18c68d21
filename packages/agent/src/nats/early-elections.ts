/**
 * Starts an election when a Raft group has lost its leader, instead of leaving that to NATS's timeout of 4 to 9 s.
 *
 * In each round, a server pings the other NATS nodes, and asks all servers for a read lease (`ReadLeases`). Their answers also
 * say which groups they find leaderless. A server starts an election in such a group when:
 *
 * 1. The leases that it granted have expired. It grants none while any of its groups is leaderless.
 * 2. The server of every node has asked it for a lease. Those of earlier releases do not, and trust a leader without one.
 * 3. A quorum of the group agrees. So a node that is cut off itself disturbs nobody.
 * 4. The leader's node is lost, or any campaign has had time to end.
 *
 * The answers also say whom each server reaches, which the leases and `BadLinks` need.
 *
 * A new cluster is another case. Its first leader needs the votes of all nodes, and each campaigns only once, as soon as it has
 * one route. If that is too early, one server restarts its node to make it campaign again.
 */
import type { ReadLeases } from "@steppe/log";
import {
  canStartElections,
  EARLY_ELECTIONS_VERSION,
  earlyElectionsOff,
  METADATA_GROUP,
  type NatsConnection,
  pingNode,
  type RaftView,
  raftViews,
  startElection,
} from "@steppe/log/nats";
import { type Clock, pause } from "@steppe/model";
import { BadLinks, type BadLinksNeeds } from "./bad-links.ts";

const REQUESTS = "steppe.leases";
const ROUND_MS = 200;
/** Rounds rather than a time, since this machine may be the one that stalls. With rule 1, a leader may stall for 1.5 s. */
const SILENT_ROUNDS = 6;
/** Groups are inspected so often, and for so long after a node was lost or has returned. Then NATS's timeout applies. */
const INSPECT_MS = 100;
const ALERT_MS = 5000;
/** A node campaigns within 800 ms of being made to. */
const CAMPAIGN_MS = 1000;
/** An older answer says nothing about the present. */
const ANSWER_MS = 3 * ROUND_MS;
/** A restart also disturbs the election that NATS's timeout would bring. */
const BOOTSTRAPS_MAX = 3;

interface LeaseRequest {
  readonly node: string;
  /** New at each start of its nats-server. */
  readonly serverId: string;
  /** On the sender's monotonic clock. */
  readonly askedMs: number;
}

interface LeaseAnswer {
  readonly node: string;
  /** Of the request. */
  readonly askedMs: number;
  readonly isGranted: boolean;
  /** The names of groups. */
  readonly leaderless: readonly string[];
  /** Its own node, and those whose servers have answered within `ANSWER_MS`. Absent from servers of an earlier release. */
  readonly reached?: readonly string[];
}

/** A node whose server has asked for a lease. */
interface Peer {
  readonly serverId: string;
  /** Rounds since it was last heard; infinite while there is no route to it. */
  silentRounds: number;
  answer?: LeaseAnswer;
}

/** A group without a working leader, and since when its term and its supposed leader have been the same. */
type Leaderless = RaftView & { readonly sinceMs: number };

export interface EarlyElectionsNeeds extends BadLinksNeeds {
  /** False: this server grants leases, but starts no election and agrees to none. */
  readonly isEnabled: boolean;
  /** `bootstrap_expect`. */
  readonly expected: number;
  readonly leases: ReadLeases;
  readonly system: NatsConnection;
  /** To the account in which the servers talk to each other. */
  readonly peers: NatsConnection;
  readonly clock: Clock;
  /** Those with Raft groups. */
  accounts(): readonly string[];
  /** Restarts the node as one that is new. */
  bootstrapAgain(): Promise<void>;
}

export class EarlyElections {
  readonly #needs: EarlyElectionsNeeds;
  readonly #signal: AbortSignal;
  /** By name, this server's own node included. */
  readonly #peers: Map<string, Peer> = new Map();
  readonly #badLinks: BadLinks;
  #leaderless: readonly Leaderless[] = [];
  #alertUntilMs = Number.NEGATIVE_INFINITY;
  #inspecting: Promise<void> | undefined;
  #bootstraps = 0;

  constructor(needs: EarlyElectionsNeeds, signal: AbortSignal) {
    this.#needs = needs;
    this.#signal = signal;
    this.#badLinks = new BadLinks(needs);
  }

  /** For a node whose server is of an earlier release. It may have asked for leases before it was rolled back. */
  forget(node: string): void {
    this.#peers.delete(node);
  }

  /** Resolves once the signal has aborted. */
  async run(): Promise<void> {
    const { peers, system, isEnabled, clock, logger } = this.#needs;
    if (!isEnabled) logger.info({}, earlyElectionsOff("server.early_elections is false"));
    else if (!canStartElections(system)) {
      const why = `they require nats-server ${EARLY_ELECTIONS_VERSION}, and this is ${system.info?.version}`;
      logger.warn({}, earlyElectionsOff(why));
    }
    // Unique to this process, because the times in the answers mean nothing to another.
    const inbox = `${REQUESTS}.${crypto.randomUUID()}`;
    peers.subscribe(REQUESTS, {
      callback: (error, message) => {
        if (!error) message.respond(JSON.stringify(this.#answer(message.json())));
      },
    });
    peers.subscribe(inbox, {
      callback: (error, message) => {
        // Without data, it is NATS's notice that nobody has subscribed.
        if (!error && message.data.length > 0) this.#hear(message.json());
      },
    });
    do this.#round(inbox);
    while (await pause(clock, ROUND_MS, this.#signal));
    await this.#inspecting;
  }

  get #isActive(): boolean {
    return this.#needs.isEnabled && canStartElections(this.#needs.system) && !this.#signal.aborted;
  }

  #round(inbox: string): void {
    const { peers, clock } = this.#needs;
    // While it reconnects, and once it is closed.
    if (peers.info === undefined) return;
    const { server_name: node, server_id: serverId } = peers.info;
    const request: LeaseRequest = { node, serverId, askedMs: clock.monotonicMs() };
    peers.publish(REQUESTS, JSON.stringify(request), { reply: inbox });
    if (!this.#isActive) return;
    for (const [name, peer] of this.#peers) if (name !== node) void this.#ping(peer);
    void this.#badLinks.round(this.#reached(node));
  }

  #answer({ node, serverId, askedMs }: LeaseRequest): LeaseAnswer {
    const { leases, peers, clock } = this.#needs;
    const known = this.#peers.get(node);
    if (known?.serverId === serverId) this.#setSilence(known, 0);
    else {
      this.#peers.set(node, { serverId, silentRounds: 0 });
      this.#alert();
    }
    const leaderless = this.#leaderless.map(({ group }) => group);
    const isGranted = leaderless.length === 0 && leases.grant(clock.monotonicMs());
    const own = peers.info?.server_name ?? "";
    return { node: own, askedMs, isGranted, leaderless, reached: [...this.#reached(own).keys()] };
  }

  #hear(answer: LeaseAnswer): void {
    if (answer.isGranted) this.#needs.leases.received(answer.node, answer.askedMs, answer.reached ?? []);
    const peer = this.#peers.get(answer.node);
    if (peer !== undefined) peer.answer = answer;
  }

  /** The node answers by itself, so a server that is busy or stopped is not taken for a lost node. */
  async #ping(peer: Peer): Promise<void> {
    const result = await pingNode(this.#needs.system, peer.serverId, ROUND_MS);
    const rounds = { answered: 0, silent: peer.silentRounds + 1, disconnected: Number.POSITIVE_INFINITY };
    this.#setSilence(peer, rounds[result]);
  }

  #setSilence(peer: Peer, rounds: number): void {
    const wasLost = isLost(peer);
    peer.silentRounds = rounds;
    if (isLost(peer) !== wasLost) this.#alert();
  }

  #alert(): void {
    this.#alertUntilMs = this.#needs.clock.monotonicMs() + ALERT_MS;
    this.#inspecting ??= this.#inspectWhileAlert();
  }

  async #inspectWhileAlert(): Promise<void> {
    const { clock, logger } = this.#needs;
    do {
      if (this.#isActive)
        await this.#inspect().catch((err: unknown) => logger.debug({ err }, "cannot inspect Raft now"));
    } while ((await pause(clock, INSPECT_MS, this.#signal)) && clock.monotonicMs() < this.#alertUntilMs);
    this.#leaderless = [];
    this.#inspecting = undefined;
  }

  async #inspect(): Promise<void> {
    const { leases, system, clock, logger, accounts } = this.#needs;
    const views = await raftViews(system, accounts());
    const nowMs = clock.monotonicMs();
    const timed = (view: RaftView): Leaderless => {
      const before = this.#leaderless.find(({ group }) => group === view.group);
      return { ...view, sinceMs: before?.term === view.term && before.leader === view.leader ? before.sinceMs : nowMs };
    };
    this.#leaderless = views.filter((view) => !this.#hasLeader(view)).map(timed);
    if (this.#leaderless.some((view) => this.#needsBootstrap(view, nowMs))) return await this.#bootstrapAgain();
    // Every node is a member of the metadata group.
    const haveAllAsked = views.every(({ members }) => members.every((name) => this.#peers.has(name)));
    if (nowMs < leases.grantedUntilMs || !haveAllAsked) return;
    // Nodes without entries would grant the vote, instead of campaigning.
    const due = this.#leaderless.filter((view) => view.hasEntries && this.#isDue(view, nowMs));
    if (due.length === 0) return;
    logger.info({ groups: due.map(({ group }) => group) }, "NATS has lost a leader; starting an election");
    // A request that fails may have arrived all the same.
    await Promise.allSettled(due.map((view) => startElection(system, view)));
    leases.startedElection(clock.monotonicMs());
  }

  #needsBootstrap({ group, hasEntries, term, sinceMs }: Leaderless, nowMs: number): boolean {
    const { expected, system } = this.#needs;
    if (group !== METADATA_GROUP || hasEntries || term === 0 || this.#bootstraps === BOOTSTRAPS_MAX) return false;
    const waiting = [...this.#peers].filter(([, peer]) => this.#findsLeaderless(peer, group)).map(([name]) => name);
    const isFirst = waiting.sort()[0] === system.info?.server_name;
    return waiting.length >= expected && isFirst && nowMs - sinceMs >= (this.#bootstraps > 0 ? CAMPAIGN_MS : ROUND_MS);
  }

  async #bootstrapAgain(): Promise<void> {
    this.#needs.logger.info({}, "NATS's first election has failed; restarting nats-server to repeat it");
    this.#bootstraps++;
    this.#leaderless = [];
    await this.#needs.bootstrapAgain();
  }

  #hasLeader({ group, leader }: RaftView): boolean {
    if (leader === undefined) return false;
    const peer = leader === this.#needs.system.info?.server_name ? undefined : this.#peers.get(leader);
    // Followers do not notice that their leader has restarted, but its own server does.
    return peer === undefined || !(isLost(peer) || this.#findsLeaderless(peer, group));
  }

  /** Rules 3 and 4. */
  #isDue({ group, leader, members, quorum, sinceMs }: Leaderless, nowMs: number): boolean {
    const agreeing = members.filter((name) => this.#findsLeaderless(this.#peers.get(name), group));
    return agreeing.length >= quorum && (isLost(this.#peers.get(leader ?? "")) || nowMs - sinceMs >= CAMPAIGN_MS);
  }

  #findsLeaderless(peer: Peer | undefined, group: string): boolean {
    return this.#recentAnswerOf(peer)?.leaderless.includes(group) ?? false;
  }

  /** As `BadLinks.round` takes it. A busy server's answer to itself is the slowest, so that one is not needed. */
  #reached(own: string): Map<string, readonly string[]> {
    const answers = [...this.#peers.values()].flatMap((peer) => this.#recentAnswerOf(peer) ?? []);
    return new Map(answers.map(({ node, reached = [] }) => [node, reached])).set(own, []);
  }

  #recentAnswerOf(peer: Peer | undefined): LeaseAnswer | undefined {
    const sinceMs = this.#needs.clock.monotonicMs() - ANSWER_MS;
    return peer?.answer !== undefined && peer.answer.askedMs > sinceMs ? peer.answer : undefined;
  }
}

function isLost(peer: Peer | undefined): boolean {
  return peer !== undefined && peer.silentRounds >= SILENT_ROUNDS;
}
