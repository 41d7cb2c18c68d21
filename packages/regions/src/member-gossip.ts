// Tells servers of other regions what is known here and learns what they know.
//
// Owns: the rounds, and which of a region's servers is asked next. The directory judges what is
// learned. Each round asks, per other region, the next live server in turn, and the next missing
// one, so that its return is noticed even if nobody else tells; and those `join` addresses behind
// which no live member is known yet. No target is asked while an earlier question to it is open.
//
// Two regions a round, in turn, exchange all that they know; the others tell only of themselves. So a server's traffic
// grows with the number of regions and not with its square, and news of a region still gets round a broken link.
import { boundedCache, type Clock, type Logger, pause, type Random, SteppeError } from "@steppe/model";
import { type Member, type MemberList, MembershipDefinition } from "@steppe/proto";
import { withPort } from "./address.ts";
import { type CertificateName, hasRole } from "./certificate-names.ts";
import type { Channels } from "./channels.ts";
import { ALIVE, type Directory, LEFT, type RegionServer } from "./directory.ts";
import { grpcMethods } from "./grpc-definition.ts";
import { describeRival, followDifferentLogs } from "./member-logs.ts";
import type { MembershipService } from "./region-services.ts";
import { RoundTrips } from "./round-trips.ts";
import { TransportFailure } from "./transport-failure.ts";

const GRPC_PORT = 4647;
/** Where Nomad's servers are joined: who comes from there names it out of habit. */
const NOMAD_GOSSIP = /^(.+):4648$/;
const ASK_TIMEOUT_MS = 2_500;
const LEAVE_TIMEOUT_MS = 1_000;
const FULL_EXCHANGES = 2;

const { exchange: EXCHANGE } = grpcMethods(MembershipDefinition);

export interface MemberGossip {
  /** Answers other servers. The answer's first member is the answering server. */
  readonly service: Pick<MembershipService, "exchange">;
  /** Orders other regions by the time that their exchanges take. */
  nearestFirst(regions: readonly string[]): string[];
  /** Rounds until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
  /** One round; resolves when all asked have answered or failed. */
  round(): Promise<void>;
  /** Asks these servers now, and from then on as if they had been configured. `error`: who did not answer, or follows another log. */
  join(addresses: readonly string[]): Promise<{ readonly joined: number; readonly error: string }>;
  /** Marks this server as left and tells a server of each region; takes at most a second. */
  leave(): Promise<void>;
}

export interface MemberGossipOptions {
  readonly directory: Directory;
  readonly channels: Channels;
  /** `host:port` or `host` (port 4647) of servers anywhere; the own may be among them. */
  readonly join: readonly string[];
  /** Departures to pass on beside the members, which do not include pruned ones. */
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
    nearestFirst: (regions) => rounds.roundTrips.nearestFirst(regions),
    round: () => rounds.round(ASK_TIMEOUT_MS),
    join: (addresses) => rounds.join(addresses, ASK_TIMEOUT_MS),
    async run(signal) {
      while (!signal.aborted) {
        // Not awaited: one server that hangs does not hold up the heartbeat.
        void rounds.round(ASK_TIMEOUT_MS);
        // Uneven, so that servers started together do not stay in step.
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

/** Whom to ask; a join address may be that of any region's server. */
interface Target {
  readonly address: string;
  readonly region?: string;
  readonly server?: RegionServer;
  readonly brief?: boolean;
}

class Rounds {
  readonly roundTrips: RoundTrips = new RoundTrips();
  #options: MemberGossipOptions;
  #join: string[];
  /** The member that answered at a join address. */
  #joined = new Map<string, Member>();
  #turn = 0;
  #asking = new Set<string>();
  /** What was last logged of an address. */
  #answers = boundedCache<{ readonly answers: boolean }>(ANSWERS_BYTES_MAX);

  constructor(options: MemberGossipOptions) {
    this.#options = options;
    this.#join = options.join.map((address) => withPort(address, GRPC_PORT));
  }

  async round(timeoutMs: number): Promise<void> {
    this.#options.directory.beat();
    this.#turn += 1;
    const targets = new Map<string, Target>();
    const regions = this.#otherRegions();
    for (const [n, region] of regions.entries()) {
      const brief = (n + this.#turn * FULL_EXCHANGES) % regions.length >= FULL_EXCHANGES;
      for (const server of this.#nextOf(region))
        targets.set(server.address, { address: server.address, region, server, brief });
    }
    for (const address of this.#unresolved()) if (!targets.has(address)) targets.set(address, { address });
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

  /** Asks one live server of each region, even if a question to it is open: this is the last word. */
  async farewell(timeoutMs: number): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    const targets = this.#otherRegions().flatMap((region) =>
      this.#options.directory
        .servers(region, nowMs)
        .filter((server) => server.alive)
        .slice(0, 1)
        .map((server) => ({ address: server.address, region, server })),
    );
    // The calls' own timeouts would wait for a transfer to end.
    const told = new AbortController();
    void Promise.all(targets.map((target) => this.#exchange(target, timeoutMs))).then(() => told.abort());
    await pause(this.#options.clock, timeoutMs, told.signal);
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

  async #ask(target: Target, timeoutMs: number): Promise<void> {
    const { address } = target;
    if (this.#asking.has(address)) return;
    this.#asking.add(address);
    try {
      await (target.server === undefined ? this.#exchangeAt(address, timeoutMs) : this.#exchange(target, timeoutMs));
    } finally {
      this.#asking.delete(address);
    }
  }

  /** With whoever is at a join address; false when nobody answers. */
  async #exchangeAt(address: string, timeoutMs: number): Promise<boolean> {
    if (await this.#exchange({ address }, timeoutMs)) return true;
    const [, host] = NOMAD_GOSSIP.exec(address) ?? [];
    if (host === undefined) return false;
    const atGrpcPort = `${host}:${GRPC_PORT}`;
    if (!(await this.#exchange({ address: atGrpcPort }, timeoutMs))) return false;
    this.#join = [...new Set(this.#join.map((it) => (it === address ? atGrpcPort : it)))];
    return true;
  }

  /** False when there was no answer. */
  async #exchange({ address, region, server, brief = false }: Target, timeoutMs: number): Promise<boolean> {
    const { directory, channels, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const request = listOf(this.#options, brief);
    try {
      const channel = channels.to(address, region);
      const onDelayed = () => server && directory.heard(server.name, clock.monotonicMs());
      const { Members } = await channel.unary(EXCHANGE, request, { signal: NEVER, timeoutMs, onDelayed });
      if (region !== undefined) this.roundTrips.record(region, clock.monotonicMs() - nowMs);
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
    // Another server may have taken over the address: that says nothing of the one looked for.
    if (answerer.Name === server?.name && answerer.Status === ALIVE) directory.heard(server.name, clock.monotonicMs());
    this.#note(address, undefined);
  }

  /** One line per change, not per round. */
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
 * The members that a caller or an answerer of these names (undefined: without TLS) can speak for. Only
 * a server of a region tells of that region's servers when it is the own one; and what comes
 * first, the teller itself, must be of its certificate's region. What is said of servers of third
 * regions is checked when they are dialled.
 */
function credible(members: readonly Member[], names: readonly CertificateName[] | undefined, self: Member): Member[] {
  if (names === undefined || hasRole(names, "server", self.Region)) return [...members];
  const [teller] = members;
  if (teller === undefined || !hasRole(names, "server", teller.Region)) return [];
  return members.filter((member) => member.Region !== self.Region || member.Name === self.Name);
}

/** Only the sender, who comes first, keeps its tag of known regions: it has merged those of the others. */
function listOf({ directory, clock, departures }: MemberGossipOptions, Brief: boolean): MemberList {
  const [self, ...others] = directory.heardOf(clock.monotonicMs());
  const pruned = departures?.().filter(({ Tags }) => Tags.pruned !== undefined) ?? [];
  const told = [...others, ...pruned]
    .filter(({ Region }) => !Brief || Region === self?.Region)
    .map(({ Tags: { regions: _, ...Tags }, ...member }) => ({ ...member, Tags }));
  return { Members: self === undefined ? told : [self, ...told], Brief };
}

function isRival(member: Member, self: Member): boolean {
  return member.Region === self.Region && followDifferentLogs(member, self);
}

/** Only the default gossip port implies a gRPC port. */
function portHint(address: string): string {
  if (address.endsWith(`:${GRPC_PORT}`) || NOMAD_GOSSIP.test(address)) return "";
  return "; if that is the server's gossip port (ports.serf), use its gRPC port (ports.rpc)";
}

/** Some 5,000 addresses. */
const ANSWERS_BYTES_MAX = 2 ** 20;

const NEVER = new AbortController().signal;
