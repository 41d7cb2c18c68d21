import { createMutex } from "@steppe/concurrency";
import type { ApiWrite } from "../api-proxy/api-write.ts";
import { until } from "../until.ts";
import { checkQueue, checkRegion } from "./check.ts";
import { RECOVERY_MS, viableServers } from "./direct.ts";
import { Entries } from "./entries.ts";
import { Recorder } from "./recorder.ts";
import { describeFailure } from "./sentences.ts";
import { type CheckedRegion, countWrites, type LedgerSummary, summarize } from "./summary.ts";
import { TestWriter } from "./test-writer.ts";
import type { ClusterView, RegionView } from "./views.ts";

/** Options of a ledger check. */
export interface CheckOptions {
  /** Count only the writes from this ISO 8601 time on. */
  readonly since?: string | undefined;
}

/** The error that `assertIntact` rejects with. Its message is for people: assert on `summary`. */
export class LedgerError extends Error {
  /** The counts and findings of the check that failed. */
  readonly summary: LedgerSummary;

  /** @internal */
  constructor(summary: LedgerSummary) {
    super(describeFailure(summary));
    this.summary = summary;
  }
}

/** Records the cluster's acknowledged writes, and verifies that they still exist. Get it from `cluster.ledger`. */
export class Ledger {
  readonly #cluster: ClusterView;
  readonly #entries: Entries;
  #recorder: Recorder;
  #writers: TestWriter[] = [];
  /** Checks run one at a time, since each deletes the test variables that it has checked. */
  readonly #inOrder = createMutex();

  /** @internal */
  constructor(cluster: ClusterView) {
    this.#cluster = cluster;
    this.#entries = new Entries(cluster.folder);
    this.#recorder = new Recorder(cluster, this.#entries);
  }

  /**
   * Reads back every region, and counts the recorded writes that are confirmed, lost, doubled (a retry was applied
   * again) or unchecked (there is no evidence either way).
   */
  async check({ since }: CheckOptions = {}): Promise<LedgerSummary> {
    const from = since === undefined ? 0 : Date.parse(since);
    if (Number.isNaN(from)) throw new Error(`since must be an ISO 8601 time, got ${JSON.stringify(since)}`);
    const regions = await this.#inOrder(() => this.#checkRegions());
    return summarize(
      regions.map((it) => ({ ...it, entries: it.entries.filter(({ time }) => Date.parse(time) >= from) })),
    );
  }

  /**
   * Like `check`, but rejects with a `LedgerError` if a write is lost or doubled, or unchecked without
   * `allowUnchecked`. Waits up to 20 s for regions that are recovering.
   */
  assertIntact(options: CheckOptions & { readonly allowUnchecked?: boolean } = {}): Promise<LedgerSummary> {
    return assertIntact(this, (name) => viableServers(this.#cluster.region(name)).length > 0, options);
  }

  /**
   * Sends test writes to every region until `stop()`, with a pause of 40 ms between them by default. The next `check`
   * deletes the variables that they wrote.
   */
  startWriting(options: { readonly pauseMs?: number | undefined } = {}): { stop(): Promise<void> } {
    const writers = this.#cluster.regions.flatMap((region) => this.writeTo(region, options.pauseMs));
    return { stop: async () => void (await Promise.all(writers.map((writer) => writer.stop()))) };
  }

  /** @internal Starts a loop of test writes to each of the region's servers. */
  writeTo(region: RegionView, pauseMs?: number): readonly TestWriter[] {
    const writers = region.servers.map((server) => new TestWriter(region, server, this.#entries, pauseMs));
    this.#writers = [...this.#writers.filter(({ isStopped }) => !isStopped), ...writers];
    return writers;
  }

  /** @internal */
  record(write: ApiWrite): void {
    this.#recorder.record(write);
  }

  /** Returns how many of the region's writes were lost, as of the last check. */
  knownLost(region: string): number {
    return countWrites(this.#entries.of(region)).lost;
  }

  /** @internal */
  async stopWriting(): Promise<void> {
    await Promise.all(this.#writers.splice(0).map((writer) => writer.stop()));
  }

  /** @internal Forgets all writes so far. */
  clear(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#cluster.apiProxy.flush();
      await this.#recorder.flush();
      this.#entries.clear();
      this.#recorder = new Recorder(this.#cluster, this.#entries);
    });
  }

  /** @internal */
  close(): void {
    for (const writer of this.#writers) void writer.stop();
    this.#entries.close();
  }

  async #checkRegions(): Promise<CheckedRegion[]> {
    const { regions, apiProxy } = this.#cluster;
    await apiProxy.flush();
    await this.#recorder.flush();
    await Promise.all(regions.map((region) => checkQueue(region, this.#entries)));
    const active = new Set(
      this.#writers.flatMap(({ isStopped, variable }) => (isStopped || !variable ? [] : [variable.id])),
    );
    const checked = await Promise.all(regions.map((region) => checkRegion(region, this.#entries, active)));
    this.#entries.save();
    return checked;
  }
}

/** `Ledger.assertIntact`. It waits only for the regions that `canRecover`. */
export async function assertIntact(
  ledger: Pick<Ledger, "check">,
  canRecover: (region: string) => boolean,
  options: Parameters<Ledger["assertIntact"]>[0] = {},
): Promise<LedgerSummary> {
  const attempt = async (): Promise<LedgerSummary | false> => {
    const found = await ledger.check(options);
    const unavailable = found.regions.filter(({ wasAsked, unchecked }) => !wasAsked && unchecked > 0);
    return unavailable.every(({ region }) => !canRecover(region)) && found;
  };
  const summary = await until("regions respond", attempt, { timeoutMs: RECOVERY_MS }).catch(() =>
    ledger.check(options),
  );
  const { lost, doubled, unchecked } = summary;
  if (lost + doubled > 0 || (unchecked > 0 && !options.allowUnchecked)) throw new LedgerError(summary);
  return summary;
}
