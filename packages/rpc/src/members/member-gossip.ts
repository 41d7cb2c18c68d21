// Exchanges member lists with the servers of other regions.
//
// This file runs the rounds and chooses the targets; the directory merges the results. For each other region, a round
// contacts the next live server, and the next failed server so that its return is noticed directly. It also contacts
// each `join` address with no known live member, and the next remembered address of each region without one. A target
// is skipped while a request to it is in flight.
//
// Among many regions, a round contacts only some: pings watch the open connections to the others.
// In each round, two regions in rotation exchange full lists with this server; the other exchanges list only the
// sender's region. The full lists carry the heartbeats between turns, and around a broken link.

import { pause } from "@steppe/concurrency";
import { boundedCache, type Clock, type Logger, type Random, regionsToCall, SteppeError } from "@steppe/model";
import { type Member, type MemberList, MembershipDefinition } from "@steppe/proto";
import { withPort } from "../address.ts";
import { type CertificateName, hasRole } from "../certificate-names.ts";
import type { Channels } from "../channels.ts";
import { grpcMethods } from "../grpc-definition.ts";
import type { MembershipService } from "../region-services.ts";
import type { RoundTrip } from "../round-trip.ts";
import { TransportFailure } from "../transport-failure.ts";
import { ALIVE, type Directory, LEFT, type RegionServer } from "./directory.ts";
import { describeRival, followDifferentLogs } from "./member-logs.ts";
import { nearestFirst } from "./nearest-first.ts";

const GRPC_PORT = 4647;
/** Matches Nomad's gossip port, which users who migrate from Nomad often put in join addresses. */
const NOMAD_GOSSIP = /^(.+):4648$/;
const ASK_TIMEOUT_MS = 2_500;
const LEAVE_TIMEOUT_MS = 1_000;
const FULL_EXCHANGES = 2;
/** A server of which no news has come for this long is asked out of turn, before it would count as failed. */
const QUIET_MS = 2_500;

const { exchange: EXCHANGE } = grpcMethods(MembershipDefinition);

export interface MemberGossip {
  /** Handles exchanges from other servers. The first member in the response is this server. */
  readonly service: Pick<MembershipService, "exchange">;
  /** The round trip to the region's server that last responded. Undefined if none has. */
  roundTrip(region: string): RoundTrip | undefined;
  /** Sorts other regions by their round trips. */
  nearestFirst(regions: readonly string[]): string[];
  /** Runs gossip rounds until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
  /** Runs one round, and resolves when all its targets have responded or failed. */
  round(): Promise<void>;
  /**
   * Contacts these servers now, and adds them to the join addresses. `error` lists the servers that did not respond,
   * and those that give this region's name but follow a different log, and so belong to a separate cluster.
   */
  join(addresses: readonly string[]): Promise<{ readonly joined: number; readonly error: string }>;
  /** Marks this server as left, and notifies one server of each region. Takes at most a second. */
  leave(): Promise<void>;
}

export interface MemberGossipOptions {
  readonly directory: Directory;
  readonly channels: Channels;
  /** `host:port` or `host` (port 4647) of servers in any region. May include this server's own address. */
  readonly join: readonly string[];
  /** Whether the server at an address was removed for good, so that rounds leave it out. */
  readonly isGone?: ((address: string) => boolean) | undefined;
  /** The last known addresses of other regions' servers, by region. */
  remembered?(): Iterable<readonly [string, readonly string[]]>;
  /**
   * The servers that have left for good. A server that an operator force-left with `prune` is missing from the member
   * list, so its record is gossiped from this list.
   */
  departures?(): readonly Member[];
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Default 1 s. */
  readonly intervalMs?: number;
}

export function createMemberGossip(options: MemberGossipOptions): MemberGossip {
  const rounds = new Rounds(options);
  const { directory, clock, random, intervalMs = 1_000 } = options;
  return {
    service: {
      exchange: async ({ Members, Brief }, { names }) => {
        directory.merge(credible(Members, names, directory.self()), clock.monotonicMs());
        return listOf(options, Brief);
      },
    },
    roundTrip: (region) => rounds.roundTrips.get(region),
    nearestFirst: (regions) => nearestFirst(regions, (region) => rounds.roundTrips.get(region)?.shortestMs),
    round: () => rounds.round(ASK_TIMEOUT_MS),
    join: (addresses) => rounds.join(addresses, ASK_TIMEOUT_MS),
    async run(signal) {
      while (!signal.aborted) {
        // Not awaited, so that a hung server cannot delay the next round, which advances this server's heartbeat
        // counter.
        void rounds.round(ASK_TIMEOUT_MS);
        // Jitter, so that servers that started together do not stay in step.
        await clock.after(intervalMs * (0.9 + 0.2 * random.fraction()), signal).catch((error: unknown) => {
          if (!signal.aborted) throw error;
        });
      }
    },
    async leave() {
      directory.leave();
      await rounds.farewell(LEAVE_TIMEOUT_MS);
    },
  };
}

/** A server to exchange with. `server` is unknown for a remembered address, and `region` too for a join address. */
interface Target {
  readonly address: string;
  readonly region?: string;
  readonly server?: RegionServer;
  readonly brief?: boolean;
}

class Rounds {
  readonly roundTrips: Map<string, RoundTrip> = new Map();
  #options: MemberGossipOptions;
  #join: string[];
  /** The member that responded at each join address. */
  #joined = new Map<string, Member>();
  #turn = 0;
  #asking = new Set<string>();
  /** Whether each address was last logged as responding. */
  #answers = boundedCache<{ readonly answers: boolean }>(ANSWERS_BYTES_MAX);

  constructor(options: MemberGossipOptions) {
    this.#options = options;
    this.#join = options.join.map((address) => withPort(address, GRPC_PORT));
  }

  async round(timeoutMs: number): Promise<void> {
    const { directory, channels, clock } = this.#options;
    directory.beat();
    this.#turn += 1;
    const targets = new Map<string, Target>();
    const isInDoubt = (region: string) =>
      this.#nextOf(region).some(
        ({ alive, name, address }) =>
          !alive ||
          directory.silenceMs(name, clock.monotonicMs()) > QUIET_MS ||
          channels.to(address, region).state !== "ready",
      );
    const regions = regionsToCall(directory.self().Region, this.#otherRegions(), isInDoubt, this.#turn);
    for (const [n, region] of regions.entries()) {
      const brief = (n + this.#turn * FULL_EXCHANGES) % regions.length >= FULL_EXCHANGES;
      for (const server of this.#nextOf(region))
        targets.set(server.address, { address: server.address, region, server, brief });
    }
    for (const address of this.#unresolved()) if (!targets.has(address)) targets.set(address, { address });
    for (const target of this.#remembered()) if (!targets.has(target.address)) targets.set(target.address, target);
    await Promise.all([...targets.values()].map((target) => this.#ask(target, timeoutMs)));
  }

  async join(addresses: readonly string[], timeoutMs: number): Promise<{ joined: number; error: string }> {
    const wanted = addresses.map((address) => withPort(address, GRPC_PORT));
    this.#join = [...new Set([...this.#join, ...wanted])];
    const answered = await Promise.all(wanted.map((address) => this.#exchangeAt(address, timeoutMs)));
    const failures = wanted.flatMap((address, i) => {
      if (!answered[i]) return `Failed to join ${address}: no response to the membership exchange${portHint(address)}`;
      const answerer = this.#joined.get(address);
      if (answerer === undefined || !isRival(answerer, this.#options.directory.self())) return [];
      return `Failed to join ${address}: ${describeRival(answerer)}`;
    });
    return { joined: wanted.length - failures.length, error: failures.join("\n") };
  }

  /**
   * Notifies one live server of each other region that this server has left. Does not skip a server with a request in
   * flight, since no later round follows.
   */
  async farewell(timeoutMs: number): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    const targets = this.#otherRegions().flatMap((region) =>
      this.#options.directory
        .servers(region, nowMs)
        .filter((server) => server.alive)
        .slice(0, 1)
        .map((server) => ({ address: server.address, region, server })),
    );
    // Enforce the timeout here, because a call's own timeout is extended while it waits behind a large message.
    const announced = new AbortController();
    void Promise.all(targets.map((target) => this.#exchange(target, timeoutMs))).then(() => announced.abort());
    await pause(this.#options.clock, timeoutMs, announced.signal);
  }

  #otherRegions(): string[] {
    const { directory, clock } = this.#options;
    const own = directory.self().Region;
    const known = directory.members(clock.monotonicMs()).filter((it) => it.Status !== LEFT);
    return [...new Set(known.map((member) => member.Region))].filter((region) => region !== own);
  }

  #nextOf(region: string): RegionServer[] {
    const { directory, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const live = directory.servers(region, nowMs).filter((server) => server.alive);
    const missing = directory.missing(region, nowMs);
    const next = (servers: RegionServer[]) => servers[this.#turn % servers.length];
    return [next(live), next(missing)].filter((server) => server !== undefined);
  }

  #unresolved(): string[] {
    const { directory, clock } = this.#options;
    const members = directory.members(clock.monotonicMs());
    const live = new Set(members.filter((it) => it.Status === ALIVE).map((it) => it.Name));
    return this.#join.filter((address) => !live.has(this.#joined.get(address)?.Name ?? ""));
  }

  #remembered(): Target[] {
    const { directory, clock, remembered } = this.#options;
    const live = new Set(directory.regions(clock.monotonicMs()));
    return [...(remembered?.() ?? [])].flatMap(([region, addresses]) => {
      const address = addresses[this.#turn % addresses.length];
      return live.has(region) || address === undefined ? [] : { address, region };
    });
  }

  async #ask(target: Target, timeoutMs: number): Promise<void> {
    const { address } = target;
    if (this.#asking.has(address) || this.#options.isGone?.(address)) return;
    this.#asking.add(address);
    try {
      await (target.region === undefined ? this.#exchangeAt(address, timeoutMs) : this.#exchange(target, timeoutMs));
    } finally {
      this.#asking.delete(address);
    }
  }

  /** Exchanges with a join address, falling back from Nomad's gossip port to the gRPC port. False if that fails. */
  async #exchangeAt(address: string, timeoutMs: number): Promise<boolean> {
    if (await this.#exchange({ address }, timeoutMs)) return true;
    const [, host] = NOMAD_GOSSIP.exec(address) ?? [];
    if (host === undefined) return false;
    const atGrpcPort = `${host}:${GRPC_PORT}`;
    if (!(await this.#exchange({ address: atGrpcPort }, timeoutMs))) return false;
    this.#join = [...new Set(this.#join.map((it) => (it === address ? atGrpcPort : it)))];
    return true;
  }

  /** Exchanges member lists with one server. Returns false if the call fails. */
  async #exchange({ address, region, server, brief = false }: Target, timeoutMs: number): Promise<boolean> {
    const { directory, channels, clock } = this.#options;
    const request = listOf(this.#options, brief);
    try {
      const channel = channels.to(address, region);
      const onDelayed = () => server && directory.heard(server.name, clock.monotonicMs());
      const { Members } = await channel.unary(EXCHANGE, request, { signal: NEVER, timeoutMs, onDelayed });
      if (region !== undefined) this.roundTrips.set(region, channel.roundTrip);
      this.#learn(address, server, credible(Members, channel.names, directory.self()));
      return true;
    } catch (error) {
      this.#note(address, error);
      if (server !== undefined && error instanceof TransportFailure && error.silent) directory.suspect(server.name);
      return false;
    }
  }

  #learn(address: string, server: RegionServer | undefined, members: readonly Member[]): void {
    const { directory, clock } = this.#options;
    directory.merge(members, clock.monotonicMs());
    const [answerer] = members;
    if (answerer === undefined) return;
    if (this.#join.includes(address)) this.#joined.set(address, answerer);
    // Check the name: another server may have taken over the address, which does not show that the target is alive.
    if (answerer.Name === server?.name && answerer.Status === ALIVE) directory.heard(server.name, clock.monotonicMs());
    this.#note(address, undefined);
  }

  /** Logs only when an address starts or stops responding, not in each round. */
  #note(address: string, error: unknown): void {
    const answers = error === undefined;
    if (this.#answers.get(address)?.answers === answers) return;
    this.#answers.set(address, { answers });
    const { logger } = this.#options;
    if (answers) logger.info({ address }, "membership exchange established");
    else if (error instanceof TransportFailure)
      logger.warn({ address, err: error }, "no response to the membership exchange");
    else if (error instanceof SteppeError) logger.warn({ address, err: error }, "the membership exchange was refused");
    else logger.error({ address, err: error }, "the membership exchange failed");
  }
}

/**
 * Filters a member list by the sender's certificate `names` (undefined if unverified). Only a server of the local
 * region may report on the local region's servers, apart from the record of `self`. The first member, the sender
 * itself, must match its certificate's region. Servers of third regions are verified when they are dialled.
 */
function credible(members: readonly Member[], names: readonly CertificateName[] | undefined, self: Member): Member[] {
  if (names === undefined || hasRole(names, "server", self.Region)) return [...members];
  const [sender] = members;
  if (sender === undefined || !hasRole(names, "server", sender.Region)) return [];
  return members.filter((member) => member.Region !== self.Region || member.Name === self.Name);
}

/** The member list to send, with the sender first. */
function listOf({ directory, clock, departures }: MemberGossipOptions, Brief: boolean): MemberList {
  const [self, ...others] = directory.heardOf(clock.monotonicMs());
  const pruned = departures?.().filter(({ Tags }) => Tags.pruned !== undefined) ?? [];
  const reported = [...others, ...pruned].filter(({ Region }) => !Brief || Region === self?.Region);
  return { Members: self === undefined ? reported : [self, ...reported], Brief };
}

function isRival(member: Member, self: Member): boolean {
  return member.Region === self.Region && followDifferentLogs(member, self);
}

/**
 * A hint for a failed join on a custom port, which may be a gossip port. The gRPC port is tried automatically only if
 * the address has the default gossip port.
 */
function portHint(address: string): string {
  if (address.endsWith(`:${GRPC_PORT}`) || NOMAD_GOSSIP.test(address)) return "";
  return "; if that is the server's gossip port (ports.serf), use its gRPC port (ports.rpc)";
}

/** The cache holds about 5,000 addresses. */
const ANSWERS_BYTES_MAX = 2 ** 20;

const NEVER = new AbortController().signal;
