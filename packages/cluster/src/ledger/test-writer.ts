import { randomUUID } from "node:crypto";
import type { ClusterProcess } from "../process.ts";
import { readLog } from "./direct.ts";
import type { Entries } from "./entries.ts";
import type { FailoverClient, Sent } from "./failover-client.ts";
import { TEST_WRITES_PATH } from "./test-path.ts";
import type { RegionView } from "./views.ts";
import { Writer } from "./writer.ts";

const PAUSE_MS = 40;
const ATTEMPT_TIMEOUT_MS = 5_000;
const STOP_GRACE_MS = 250;
const SAVE_EVERY = 25;

/**
 * Keeps writing to a test variable, so that a fault has acknowledged writes to lose. Sends them to one server, and
 * falls back to the region's other servers while that server fails.
 */
export class TestWriter {
  readonly server: ClusterProcess;
  readonly writer: Writer;
  /** The start time of the last write that `server` itself acknowledged, rather than a fallback server. */
  servedAt = 0;
  variable: TestVariable | undefined;
  isStopped = false;
  readonly #region: RegionView;
  readonly #entries: Entries;

  constructor(region: RegionView, server: ClusterProcess, entries: Entries, pauseMs: number = PAUSE_MS) {
    this.server = server;
    this.#region = region;
    this.#entries = entries;
    const inOrder = () => [server, ...region.servers.filter((other) => other !== server)];
    this.writer = new Writer({
      servers: () => inOrder().flatMap(({ state, directHttp }) => (state === "running" ? [directHttp] : [])),
      startAt: "first",
      token: region.token,
      pauseMs,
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
    if (this.variable === undefined || this.variable.hasConflict || entries.get(this.variable.id).rolledBack) {
      this.variable = new TestVariable(entries, this.#region.name);
      entries.save();
    }
    const { id } = this.variable;
    const sent = await this.variable.write(client);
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

interface StoredVariable {
  readonly ModifyIndex: number;
  /** `count` is the number of writes so far, including this one. `write` is this write's unique ID. */
  readonly Items: { readonly count?: string; readonly write?: string } | null;
}

/**
 * A variable that records a chain of test writes. Each write is a compare-and-set on the index of the previous write,
 * so a later write cannot hide a lost write, and a write that is executed twice conflicts with itself.
 */
export class TestVariable {
  /** The ID of the variable's ledger entry. */
  readonly id: number;
  /** After a conflict, the variable is evidence of a lost or doubled write, and must not be overwritten. */
  hasConflict = false;
  readonly #entries: Entries;

  constructor(entries: Entries, region: string) {
    const name = TEST_WRITES_PATH + randomUUID();
    this.id = entries.add({ kind: "probe", region, namespace: "default", name, count: 0, index: 0 });
    this.#entries = entries;
  }

  /** Makes the next write. `client` must not retry a 409: that conflict is how a lost or doubled write shows. */
  async write(client: FailoverClient): Promise<Sent> {
    const { region, name, count, index } = this.#entries.get(this.id);
    const Items = { count: String(count + 1), write: randomUUID() };
    const sent = await client.send<StoredVariable>("PUT", `/v1/var/${name}?cas=${index}`, { Items });
    if (sent.answer === undefined) return sent;
    const { status, body } = sent.answer;
    this.hasConflict = status === 409;
    if (this.hasConflict && body.Items?.write !== Items.write) return { ...sent, outcome: "failed" };
    const doubled = this.hasConflict ? `${region} applied a test write twice despite its Idempotency-Key.` : undefined;
    this.#entries.update(this.id, { count: count + 1, index: body.ModifyIndex, doubled });
    return sent;
  }
}
