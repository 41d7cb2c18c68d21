/**
 * When a server starts an election in a Raft group that has lost its leader, instead of leaving that to NATS's timeout of 4 to
 * 9 s. Pure: `early-elections.ts` observes and acts. Times are on the server's monotonic clock.
 *
 * In each round, a server pings the other NATS nodes, and asks all servers for a read lease: a promise to start no
 * election for a short time (`ReadLeases`). Their answers also say which groups they find leaderless. A server starts
 * an election in such a group when:
 *
 * 1. The leases that it granted have expired. It grants none while any of its groups is leaderless.
 * 2. The server of every node has asked it for a lease. Alternatively, its own node has known no leader for NATS's
 *    shortest election timeout, as when only a majority returns from a power loss.
 * 3. A quorum of the group also finds the group leaderless. So a node that is itself cut off starts no election.
 * 4. The leader's node is lost, or any campaign already under way has had time to end. A node counts as lost if it is
 *    silent, or if its server says that its disk is too slow for it to step down.
 *
 * The answers also say which nodes each server reaches, which the read leases and `bad-links.ts` need.
 *
 * A new cluster is another case. Its first leader needs the votes of all nodes, and each node campaigns only once, as
 * soon as it has one route. If not all nodes are connected by then, one server restarts its node to make it campaign
 * again.
 */
import { METADATA_GROUP, type RaftView } from "@steppe/log/nats";
import { judgeLinks, type Transfer } from "./bad-links.ts";

export const ROUND_MS = 200;
/**
 * A NATS node counts as lost after this many unanswered pings. Rounds are counted, not time, because this machine
 * itself may stall. Together with the wait for granted read leases to expire, this lets a leader stall for 1.5 s before
 * a server starts an election to replace it.
 */
const SILENT_ROUNDS = 6;
/** How long Raft groups are polled after a node is lost or returns. After that, elections are left to NATS. */
const ALERT_MS = 5000;
/** Polling goes on for this many of the node's syncs longer, because a slow node takes part in an election late. */
const ELECTION_SYNCS = 10;
/** The time allowed for a campaign. A node campaigns within 800 ms after an election is triggered. */
const CAMPAIGN_MS = 1000;
/** NATS's shortest election timeout. No server, of any release, trusts a leader for this long without confirmation. */
const TIMEOUT_MIN_MS = 4000;
/** A response older than this is stale, and is ignored. */
const ANSWER_MS = 3 * ROUND_MS;
/**
 * Limits the restarts of nats-server that repeat a new cluster's first election, because each restart also disrupts
 * NATS's own next election.
 */
const BOOTSTRAPS_MAX = 3;

// A server that waits for an older one to stop also gets its messages, which lack the optional fields.
export interface LeaseRequest {
  readonly node: string;
  /** The ID of the sender's nats-server, which changes at each start. */
  readonly serverId: string;
  /** When the request was sent, on the sender's monotonic clock. */
  readonly askedMs: number;
  /** The sender's node is trying to step down, and is held up by its disk. */
  readonly isStuck?: boolean;
  /** How long the syncs of the sender's node take. */
  readonly syncMs?: number;
}

export interface LeaseAnswer {
  readonly node: string;
  /** Copied from the request. */
  readonly askedMs: number;
  readonly isGranted: boolean;
  /** The Raft groups that the responder finds leaderless. */
  readonly leaderless: readonly string[];
  /** The responder's node, and the nodes whose servers answered it within `ANSWER_MS`. */
  readonly reached?: readonly string[];
}

/** A NATS node whose server has asked for a read lease: a promise to start no election for a short time. */
interface Peer {
  readonly serverId: string;
  /** Rounds since the node last responded; infinite while NATS has no route to it. */
  readonly silentRounds: number;
  readonly isStuck: boolean;
  readonly syncMs: number;
  readonly answer?: LeaseAnswer;
}

/**
 * A Raft group without a working leader. `sinceMs` is when the group was first seen leaderless with its current `term`
 * and `leader`.
 */
type Leaderless = RaftView & { readonly sinceMs: number };

export interface ElectionState {
  /** Keyed by node name. Includes this server's own node. */
  readonly peers: ReadonlyMap<string, Peer>;
  readonly leaderless: readonly Leaderless[];
  readonly bootstraps: number;
  readonly badLinkRounds: number;
}

export const AT_START: ElectionState = { peers: new Map(), leaderless: [], bootstraps: 0, badLinkRounds: 0 };

/** This server, and the name of its NATS node, at the time of an `Observation`. */
export interface Self {
  readonly node: string;
  readonly nowMs: number;
  /** When the last read lease that the server granted expires. */
  readonly grantedUntilMs: number;
  /** The expected number of servers (`bootstrap_expect`). */
  readonly expected: number;
}

export type Observation =
  | { readonly kind: "round" }
  | { readonly kind: "request"; readonly request: LeaseRequest; readonly inbox: string }
  | { readonly kind: "answer"; readonly answer: LeaseAnswer }
  | {
      readonly kind: "ping";
      readonly node: string;
      readonly serverId: string;
      readonly result: "answered" | "silent" | "disconnected";
    }
  | { readonly kind: "groups"; readonly views: readonly RaftView[] }
  | { readonly kind: "inspection ended" };

export type Action =
  | { readonly kind: "ping"; readonly node: string; readonly serverId: string }
  /**
   * Answers a request for a read lease. Even if `answer.isGranted` is true, `ReadLeases` still refuses the lease if
   * this server may have started an election recently.
   */
  | { readonly kind: "answer"; readonly answer: LeaseAnswer; readonly inbox: string }
  | {
      readonly kind: "hold lease";
      readonly node: string;
      readonly askedMs: number;
      readonly reached: readonly string[];
    }
  | { readonly kind: "inspect"; readonly untilMs: number }
  | { readonly kind: "elect"; readonly views: readonly RaftView[] }
  | { readonly kind: "bootstrap" }
  | ({ readonly kind: "transfer" } & Transfer);

export interface Decision {
  readonly state: ElectionState;
  readonly actions: readonly Action[];
}

export function decideElections(state: ElectionState, seen: Observation, self: Self): Decision {
  switch (seen.kind) {
    case "round":
      return onRound(state, self);
    case "request":
      return onRequest(state, seen.request, seen.inbox, self);
    case "answer":
      return onAnswer(state, seen.answer);
    case "ping": {
      const peer = state.peers.get(seen.node);
      if (peer?.serverId !== seen.serverId) return { state, actions: [] };
      const rounds = { answered: 0, silent: peer.silentRounds + 1, disconnected: Number.POSITIVE_INFINITY };
      return updatePeer(state, seen.node, { ...peer, silentRounds: rounds[seen.result] }, self);
    }
    case "groups":
      return onGroups(state, seen.views, self);
    case "inspection ended":
      return { state: { ...state, leaderless: [] }, actions: [] };
  }
}

function onRound(state: ElectionState, self: Self): Decision {
  const others = [...state.peers].filter(([node]) => node !== self.node);
  const actions = others.map(([node, { serverId }]): Action => ({ kind: "ping", node, serverId }));
  const { rounds, transfer } = judgeLinks(state.badLinkRounds, reachedBy(state, self));
  if (transfer !== undefined) actions.push({ kind: "transfer", ...transfer });
  return { state: { ...state, badLinkRounds: rounds }, actions };
}

function onRequest(before: ElectionState, request: LeaseRequest, inbox: string, self: Self): Decision {
  const { node, serverId, askedMs, isStuck = false, syncMs = 0 } = request;
  const known = before.peers.get(node);
  const peer = { ...(known?.serverId === serverId && known), serverId, silentRounds: 0, isStuck, syncMs };
  const { state, actions } = updatePeer(before, node, peer, self);
  const leaderless = state.leaderless.map(({ group }) => group);
  const reached = [...reachedBy(state, self).keys()];
  const answer = { node: self.node, askedMs, isGranted: leaderless.length === 0, leaderless, reached };
  return { state, actions: [...actions, { kind: "answer", answer, inbox }] };
}

function onAnswer(state: ElectionState, answer: LeaseAnswer): Decision {
  const { node, askedMs, isGranted, reached = [] } = answer;
  const peer = state.peers.get(node);
  return {
    state: peer === undefined ? state : withPeer(state, node, { ...peer, answer }),
    actions: isGranted ? [{ kind: "hold lease", node, askedMs, reached }] : [],
  };
}

/**
 * Starts polling the Raft groups if the node is new, restarted, lost or back, because leadership may then have changed.
 */
function updatePeer(state: ElectionState, node: string, peer: Peer, { nowMs }: Self): Decision {
  const known = state.peers.get(node);
  const hasChanged = known?.serverId !== peer.serverId || isLost(known) !== isLost(peer);
  return {
    state: withPeer(state, node, peer),
    actions: hasChanged ? [{ kind: "inspect", untilMs: nowMs + ALERT_MS + ELECTION_SYNCS * peer.syncMs }] : [],
  };
}

function onGroups(before: ElectionState, views: readonly RaftView[], self: Self): Decision {
  const timed = (view: RaftView): Leaderless => {
    const known = before.leaderless.find(({ group }) => group === view.group);
    return { ...view, sinceMs: known?.term === view.term && known.leader === view.leader ? known.sinceMs : self.nowMs };
  };
  const state = { ...before, leaderless: views.filter((view) => !hasLeader(before, view, self)).map(timed) };
  if (state.leaderless.some((view) => needsBootstrap(state, view, self)))
    return { state: { ...state, leaderless: [], bootstraps: state.bootstraps + 1 }, actions: [{ kind: "bootstrap" }] };
  // Whether every node's server has asked for a read lease (rule 2 at the top of this file). The groups' members
  // include all nodes, because every node is a member of the metadata group.
  const haveAllAsked = views.every(({ members }) => members.every((node) => state.peers.has(node)));
  if (self.nowMs < self.grantedUntilMs) return { state, actions: [] };
  const isAllowed = ({ leader, sinceMs }: Leaderless) =>
    haveAllAsked || (leader === undefined && self.nowMs - sinceMs >= TIMEOUT_MIN_MS);
  // Groups without log entries are skipped. A server triggers an election by sending a vote request from a candidate
  // with an empty log, and nodes whose logs are empty too would grant that vote instead of campaigning.
  const due = state.leaderless.filter((view) => view.lastIndex > 0 && isAllowed(view) && isDue(state, view, self));
  return { state, actions: due.length > 0 ? [{ kind: "elect", views: due }] : [] };
}

function hasLeader({ peers }: ElectionState, { group, leader }: RaftView, self: Self): boolean {
  if (leader === undefined) return false;
  const peer = leader === self.node ? undefined : peers.get(leader);
  // Followers do not notice that their leader has restarted, but the server that runs the leader's node then reports
  // the group as leaderless.
  return !isLost(peer) && !findsLeaderless(peer, group, self);
}

function needsBootstrap({ peers, bootstraps }: ElectionState, view: Leaderless, self: Self): boolean {
  const { group, lastIndex, term, sinceMs } = view;
  if (group !== METADATA_GROUP || lastIndex > 0 || term === 0 || bootstraps === BOOTSTRAPS_MAX) return false;
  const waiting = [...peers].filter(([, peer]) => findsLeaderless(peer, group, self)).map(([node]) => node);
  const hasWaited = self.nowMs - sinceMs >= (bootstraps > 0 ? CAMPAIGN_MS : ROUND_MS);
  return waiting.length >= self.expected && waiting.sort()[0] === self.node && hasWaited;
}

/**
 * Whether a quorum finds the group leaderless, and either its leader's node no longer answers pings or any election
 * under way has had time to end (rules 3 and 4 at the top of this file).
 */
function isDue({ peers }: ElectionState, { group, leader, members, quorum, sinceMs }: Leaderless, self: Self): boolean {
  const agreeing = members.filter((node) => findsLeaderless(peers.get(node), group, self));
  return agreeing.length >= quorum && (isLost(peers.get(leader ?? "")) || self.nowMs - sinceMs >= CAMPAIGN_MS);
}

/**
 * Maps each NATS node whose server has answered recently to the nodes that it reaches, so that `judgeLinks` can find a
 * better connected leader. This node always counts as reached, because a busy server's answer to its own lease request
 * is the slowest to arrive.
 */
function reachedBy({ peers }: ElectionState, self: Self): Map<string, readonly string[]> {
  const answers = [...peers.values()].flatMap((peer) => recentAnswerOf(peer, self) ?? []);
  return new Map(answers.map(({ node, reached = [] }) => [node, reached])).set(self.node, []);
}

/** The other nodes that reach every node that this one does, and so would not hand the leadership back (`judgeLinks`). */
export function wellConnected(state: ElectionState, self: Self): string[] {
  const reached = reachedBy(state, self);
  const own = [...reached.keys()];
  return own.filter((node) => own.every((it) => reached.get(node)?.includes(it)));
}

function findsLeaderless(peer: Peer | undefined, group: string, self: Self): boolean {
  return recentAnswerOf(peer, self)?.leaderless.includes(group) ?? false;
}

function recentAnswerOf(peer: Peer | undefined, { nowMs }: Self): LeaseAnswer | undefined {
  return peer?.answer !== undefined && peer.answer.askedMs > nowMs - ANSWER_MS ? peer.answer : undefined;
}

function isLost(peer: Peer | undefined): boolean {
  return peer !== undefined && (peer.silentRounds >= SILENT_ROUNDS || peer.isStuck);
}

function withPeer(state: ElectionState, node: string, peer: Peer): ElectionState {
  return { ...state, peers: new Map(state.peers).set(node, peer) };
}
