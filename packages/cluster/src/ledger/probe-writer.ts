import type { ClusterProcess } from "../process.ts";
import { readLog } from "./direct.ts";
import type { Entries } from "./entries.ts";
import type { FailoverClient, Sent } from "./failover-client.ts";
import { Probe } from "./probe.ts";
import type { RegionView } from "./views.ts";
import { Writer } from "./writer.ts";

const PAUSE_MS = 40;
const ATTEMPT_TIMEOUT_MS = 5_000;
const STOP_GRACE_MS = 250;
const SAVE_EVERY = 25;

/** The ledger's test writes through one server, or through its peers while that fails. */
export class ProbeWriter {
  readonly server: ClusterProcess;
  readonly writer: Writer;
  /** The start of the last write that this server itself acknowledged. */
  servedAt = 0;
  /** The variable being written to. */
  probe: Probe | undefined;
  isStopped = false;
  readonly #region: RegionView;
  readonly #entries: Entries;

  constructor(region: RegionView, server: ClusterProcess, entries: Entries) {
    this.server = server;
    this.#region = region;
    this.#entries = entries;
    const inOrder = () => [server, ...region.servers.filter((other) => other !== server)];
    this.writer = new Writer({
      servers: () => inOrder().flatMap(({ state, directHttp }) => (state === "running" ? [directHttp] : [])),
      startAt: "first",
      token: region.token,
      pauseMs: PAUSE_MS,
      timeoutMs: ATTEMPT_TIMEOUT_MS,
      isFinal: ({ status }) => status === 200 || status === 409,
      write: (client, n) => this.#write(client, n),
    });
  }

  async stop(): Promise<void> {
    await this.writer.stop(STOP_GRACE_MS);
    this.isStopped = true;
    this.#entries.save();
  }

  async #write(client: FailoverClient, n: number): Promise<Sent> {
    const entries = this.#entries;
    if (this.probe === undefined || this.probe.hasConflict || entries.get(this.probe.id).rolledBack) {
      this.probe = new Probe(entries, this.#region.name);
      entries.save();
    }
    const { id } = this.probe;
    const sent = await this.probe.write(client);
    const server = this.#region.servers.find(({ directHttp }) => directHttp === sent.server);
    if (sent.outcome !== "ok" || server === undefined) return sent;
    if (entries.get(id).count === 1) {
      entries.update(id, { log: await readLog(this.#region, server, { timeoutMs: 1_000 }).catch(() => undefined) });
    }
    if (server === this.server) this.servedAt = sent.start;
    if (n % SAVE_EVERY === 0) entries.save();
    return sent;
  }
}
