// Connects a joined machine's roster and certificate to its running agent.
import type { TLSSocket } from "node:tls";
import { Enroller, grpcAddressesOf, isServer, JoinedMachine, MachineFolder, Receipts, Upkeep } from "@steppe/machines";
import type { RegionRoster } from "@steppe/managed-nats";
import type { Clock, Logger } from "@steppe/model";
import { type EnrollmentServer, serveEnrollment, type TlsIdentity } from "@steppe/rpc";
import type { AgentConfig } from "../config/index.ts";
import type { Server } from "../server/server.ts";
import { addressesOf } from "./addresses.ts";
import { enrollerLog } from "./enroller-log.ts";

export interface JoinedDeps {
  readonly config: AgentConfig;
  server(): Server | undefined;
  /** Has every part of the agent read the certificate again. */
  reloadCertificate(): Promise<void>;
  /** Called when a server has joined, moved or been removed. */
  serversChanged(): void;
  /** Called when the machine learns that it was removed. */
  removed(reason: string): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class JoinedAgent {
  readonly machine: JoinedMachine;
  readonly receipts: Receipts;
  readonly #deps: JoinedDeps;
  readonly #upkeep: Upkeep;
  readonly #closing = new AbortController();
  #enrollment: EnrollmentServer | undefined;
  #running: Promise<void> | undefined;

  private constructor(deps: JoinedDeps) {
    const { config, clock, logger } = deps;
    this.#deps = deps;
    this.machine = new JoinedMachine(new MachineFolder(config.dataDir));
    this.receipts = new Receipts(this.machine, clock);
    this.#upkeep = new Upkeep({
      machine: this.machine,
      receipts: this.receipts,
      renewed: deps.reloadCertificate,
      removed: deps.removed,
      clock,
      logger,
    });
  }

  /** A server's certificate is current afterwards, however long the machine was off and whatever its addresses are now. */
  static async open(deps: JoinedDeps): Promise<JoinedAgent> {
    const agent = new JoinedAgent(deps);
    if (!deps.config.server.enabled) return agent;
    try {
      agent.machine.update({ Addresses: addressesOf(deps.config) });
      await agent.machine.certifySelf();
    } catch (err) {
      // A server must start on a full disk.
      deps.logger.error({ err }, "cannot update this server's addresses and certificate; keeping the previous ones");
    }
    return agent;
  }

  start(identity: TlsIdentity): void {
    const { machine, receipts } = this;
    const { config, server, serversChanged, clock, logger } = this.#deps;
    machine.roster.onChange((entry) => {
      if (entry.$case === "Machine" && entry.value.RemoveTime !== 0) {
        identity.closeUnknown();
        this.#enrollment?.closeUnknown();
      }
      if (isServer(entry)) serversChanged();
    });
    this.#running = this.#upkeep.run(this.#closing.signal);
    if (!config.server.enabled) return;
    const enroller = new Enroller({
      machine,
      receipts,
      authoritativeRegion: config.acl.authoritativeRegion,
      log: enrollerLog(machine, server),
      clock,
      logger,
    });
    this.#enrollment = serveEnrollment(enroller, (keyHash) => machine.roster.member(keyHash) !== undefined, logger);
  }

  readonly enroll = (connection: TLSSocket): void => this.#enrollment?.take(connection);

  /** The servers of this machine's region. */
  get region(): RegionRoster {
    const { roster, id } = this.machine;
    const servers = () => roster.servers(this.#deps.config.region);
    return {
      keys: () => servers().map(({ KeyHash }) => KeyHash),
      addresses: () => servers().flatMap(({ ID, Addresses }) => (ID === id ? [] : (Addresses?.Gossip ?? []))),
    };
  }

  /** Whether the region has no other server, or had none when this one joined and has yet to get its log. */
  get isFirstServer(): boolean {
    return this.machine.self.CreatesLog || this.region.addresses().length === 0;
  }

  /** The gRPC addresses of the servers of this machine's region. */
  get serverAddresses(): string[] {
    return grpcAddressesOf(this.machine.roster.servers(this.#deps.config.region));
  }

  /** Resolves once the region has another server, or the signal aborts. */
  async untilNotAlone(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.region.addresses().length === 0)
      await this.machine.roster.untilChange(isServer, signal);
  }

  /** Set while the region has fewer servers than it is to have. */
  get shortage(): string | undefined {
    const { roster, self } = this.machine;
    const [count, size] = [roster.servers(self.Region).length, roster.sizeOf(self.Region)];
    return count < size
      ? `region ${self.Region} has ${count} of its ${size} servers: run \`steppe join TOKEN\` on another`
      : undefined;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#enrollment?.close();
    await this.#running;
    this.machine[Symbol.dispose]();
  }
}
