// Replaces a lost Raft leader in NATS sooner than NATS's own timeout would. Exchanges read leases (promises to start no
// election for a short time) with the other servers, observes NATS, and does what `election-rules.ts` decides.

import { orAborted, pause } from "@steppe/concurrency";
import { type ReadLeases, type SyncTimer, serverOfNode } from "@steppe/log";
import {
  canStartElections,
  EARLY_ELECTIONS_VERSION,
  earlyElectionsOff,
  type NatsConnection,
  pingNode,
  type RaftView,
  raftViews,
  startElection,
} from "@steppe/log/nats";
import type { Clock, Logger } from "@steppe/model";
import {
  type Action,
  AT_START,
  decideElections,
  type ElectionState,
  type LeaseRequest,
  type Observation,
  ROUND_MS,
  type Self,
  wellConnected,
} from "./election-rules.ts";

const REQUESTS = "steppe.leases";
const INSPECT_MS = 100;
/** A node that takes longer than this to step down asks to be voted out. Stepping down waits for about six syncs. */
const STEP_DOWN_MS = 1500;

export interface EarlyElectionsDeps {
  /**
   * If false, this server starts no election ahead of NATS's timeout, and agrees to none. It still grants read leases:
   * its promises to start no election for a short time.
   */
  readonly isEnabled: boolean;
  /** The expected number of servers (`bootstrap_expect`). */
  readonly expected: number;
  readonly leases: ReadLeases;
  readonly syncs: SyncTimer;
  readonly system: NatsConnection;
  /** A connection to the NATS account in which the servers message each other. */
  readonly peers: NatsConnection;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The NATS accounts that have Raft groups. */
  accounts(): readonly string[];
  /** Restarts nats-server without its stored peer list, so that it campaigns again like a new node. */
  bootstrapAgain(): Promise<void>;
  /**
   * Hands each Raft group that this node leads to one of `candidates`, if possible. Resolves with the transferred
   * groups.
   */
  transferLeadership(candidates: readonly string[]): Promise<string[]>;
}

export class EarlyElections {
  readonly #deps: EarlyElectionsDeps;
  readonly #signal: AbortSignal;
  #state: ElectionState = AT_START;
  #inspectUntilMs = Number.NEGATIVE_INFINITY;
  #inspecting: Promise<void> | undefined;
  #isTransferring = false;
  /** When the transfer began that is under way because of a slow disk. */
  #leavingSinceMs: number | undefined;

  constructor(deps: EarlyElectionsDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** The sync time that the node's server last reported. */
  syncMsOf(node: string): number {
    return this.#state.peers.get(node)?.syncMs ?? 0;
  }

  /** Hands the Raft groups that this node leads to the node of one of `servers`, whose disks are faster. */
  leaveLeadershipTo(servers: readonly string[]): void {
    const candidates = wellConnected(this.#state, this.#self).filter((node) => servers.includes(serverOfNode(node)));
    if (candidates.length === 0 || this.#isTransferring) return;
    this.#leavingSinceMs = this.#deps.clock.monotonicMs();
    void this.#transfer(candidates, {}, "a disk of this server is slow").then(() => {
      this.#leavingSinceMs = undefined;
    });
  }

  /** Exchanges read leases with the other servers and watches for lost NATS leaders, until the signal aborts. */
  async run(): Promise<void> {
    const { peers, system, isEnabled, clock, logger } = this.#deps;
    if (!isEnabled) logger.info({}, earlyElectionsOff("server.early_elections is false"));
    else if (!canStartElections(system)) {
      const why = `they require nats-server ${EARLY_ELECTIONS_VERSION}, and this is ${system.info?.version}`;
      logger.warn({}, earlyElectionsOff(why));
    }
    // The inbox is unique to this process, because responses carry times of this process's monotonic clock.
    const inbox = `${REQUESTS}.${crypto.randomUUID()}`;
    peers.subscribe(REQUESTS, {
      callback: (error, message) => {
        if (!error && message.reply)
          void this.#observe({ kind: "request", request: message.json(), inbox: message.reply });
      },
    });
    peers.subscribe(inbox, {
      callback: (error, message) => {
        // An empty message is NATS's "no responders" notice.
        if (!error && message.data.length > 0) void this.#observe({ kind: "answer", answer: message.json() });
      },
    });
    do this.#round(inbox);
    while (await pause(clock, ROUND_MS, this.#signal));
    await this.#inspecting;
  }

  get #isActive(): boolean {
    return this.#deps.isEnabled && canStartElections(this.#deps.system) && !this.#signal.aborted;
  }

  get #self(): Self {
    const { peers, system, clock, leases, expected } = this.#deps;
    const node = (peers.info ?? system.info)?.server_name ?? "";
    return { node, nowMs: clock.monotonicMs(), grantedUntilMs: leases.grantedUntilMs, expected };
  }

  #round(inbox: string): void {
    const { peers, syncs, clock } = this.#deps;
    // `info` is undefined while the connection is reconnecting or closed.
    if (peers.info === undefined) return;
    const { server_name: node, server_id: serverId } = peers.info;
    const askedMs = clock.monotonicMs();
    const isStuck = askedMs - (this.#leavingSinceMs ?? askedMs) > STEP_DOWN_MS;
    const request: LeaseRequest = { node, serverId, askedMs, isStuck, syncMs: Math.round(syncs.ms) };
    peers.publish(REQUESTS, JSON.stringify(request), { reply: inbox });
    if (this.#isActive) void this.#observe({ kind: "round" });
  }

  /**
   * Passes an observation to the election rules, and runs the actions that they decide on. All actions start before
   * this returns, so this server cannot grant a read lease between deciding on an election and starting it.
   */
  #observe(seen: Observation): Promise<unknown> {
    const { state, actions } = decideElections(this.#state, seen, this.#self);
    this.#state = state;
    return Promise.all(actions.map((action) => this.#act(action)));
  }

  #act(action: Action): unknown {
    const { peers, system, clock, leases, logger, bootstrapAgain } = this.#deps;
    switch (action.kind) {
      case "ping":
        // nats-server replies to the ping itself, so a busy or paused Steppe server is not mistaken for a lost node.
        return pingNode(system, action.serverId, ROUND_MS).then((result) => this.#observe({ ...action, result }));
      case "answer": {
        const isGranted = action.answer.isGranted && leases.grant(clock.monotonicMs());
        return peers.publish(action.inbox, JSON.stringify({ ...action.answer, isGranted }));
      }
      case "hold lease":
        return leases.received(action.node, action.askedMs, action.reached);
      case "inspect":
        this.#inspectUntilMs = Math.max(this.#inspectUntilMs, action.untilMs);
        this.#inspecting ??= this.#keepInspecting();
        return;
      case "elect":
        return this.#elect(action.views);
      case "bootstrap":
        logger.info({}, "NATS's first election has failed; restarting nats-server to repeat it");
        return bootstrapAgain();
      case "transfer":
        return this.#transfer(action.candidates, { unreached: action.unreached }, "a link to another server is bad");
      default:
        return action satisfies never;
    }
  }

  async #keepInspecting(): Promise<void> {
    const { system, syncs, clock, logger, accounts } = this.#deps;
    do {
      try {
        if (this.#isActive)
          await this.#observe({ kind: "groups", views: await raftViews(system, accounts(), 10 * syncs.ms) });
      } catch (err) {
        logger.debug({ err }, "cannot inspect Raft now");
      }
    } while ((await pause(clock, INSPECT_MS, this.#signal)) && clock.monotonicMs() < this.#inspectUntilMs);
    this.#inspecting = undefined;
    await this.#observe({ kind: "inspection ended" });
  }

  async #elect(views: readonly RaftView[]): Promise<void> {
    const { system, clock, leases, logger } = this.#deps;
    logger.info({ groups: views.map(({ group }) => group) }, "NATS has lost a leader; starting an election");
    // Even a failed request may have reached NATS, so the election counts as started either way.
    await Promise.allSettled(views.map((view) => orAborted(startElection(system, view), this.#signal)));
    leases.startedElection(clock.monotonicMs());
  }

  async #transfer(candidates: readonly string[], fields: object, why: string): Promise<void> {
    const { logger, transferLeadership } = this.#deps;
    if (this.#isTransferring) return;
    this.#isTransferring = true;
    try {
      const groups = await transferLeadership(candidates);
      if (groups.length > 0) logger.warn({ groups, ...fields }, `${why}; transferred leadership`);
    } catch (err) {
      logger.debug({ err }, "cannot transfer NATS leadership now");
    }
    this.#isTransferring = false;
  }
}
