// The status and operations of a running cluster, as the control API exposes them to the CLI, web UI and other clients.

import { createMutex } from "@steppe/concurrency";
import type { BaseCluster } from "../base-cluster.ts";
import type { ContainerSettings, NetworkSettings, Performed } from "../cluster-handle.ts";
import { describeDamage } from "../disks/disks.ts";
import type { Fault } from "../faults/active-faults.ts";
import type { ComposeCopy, ComposeService } from "../faults/compose-services.ts";
import { withLeaders } from "../faults/leaders.ts";
import type { Operation, OperationKind } from "../faults/operations.ts";
import { describeShutdown } from "../faults/shutdown.ts";
import { type FaultReport, reportOn } from "../ledger/report.ts";

/** An operation that was applied, such as a fault, with the report of its observed effects. */
export interface ClusterEvent extends FaultReport, Performed {
  readonly id: number;
  /** ISO 8601. */
  readonly time: string;
  readonly operation: Operation;
}

export interface ClusterStatus {
  readonly regions: readonly {
    readonly name: string;
    readonly leader: string | undefined;
    readonly parts: readonly ProcessStatus[];
  }[];
  /** The rules of the active network faults. */
  readonly links: readonly {
    readonly from: string;
    readonly to: string;
    readonly cut: boolean;
    readonly latencyMs: number;
    readonly jitterMs: number;
    readonly loss: number;
    /** In bytes per second; undefined if there is no limit. */
    readonly rate: number | undefined;
    /** False if the rule affects only Steppe's own connections. */
    readonly reachesTasks: boolean;
  }[];
  readonly faults: readonly Fault[];
  /** The kinds of operation that this cluster supports. */
  readonly operations: readonly OperationKind[];
  readonly containers: ContainerSettings | undefined;
  readonly network: NetworkSettings | undefined;
  readonly lossyDisks?: boolean | undefined;
  /** The Docker network of a cluster in containers. */
  readonly networkName?: string | undefined;
  readonly composeServices?: readonly ComposeService[] | undefined;
  readonly composeCopy?: ComposeCopy | undefined;
  readonly leaks: readonly string[];
  readonly warnings: readonly string[];
}

export interface ProcessStatus {
  readonly id: string;
  readonly role: string;
  readonly state: string;
  readonly pid: number | undefined;
  /** `http://host:port`; empty if the process has no HTTP API. */
  readonly http: string;
  readonly directHttp: string;
  readonly rpc: string;
  readonly logFile: string;
}

export class Controls {
  readonly cluster: BaseCluster;
  readonly #events: ClusterEvent[] = [];
  readonly #listeners = new Set<(event: ClusterEvent) => void>();
  /** Operations run one at a time, so that each report shows the effects of only one. */
  readonly #inOrder = createMutex();

  constructor(cluster: BaseCluster) {
    this.cluster = cluster;
  }

  /** Oldest first. */
  get events(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Returns a function that removes the listener. */
  onEvent(listener: (event: ClusterEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** With `leaders: false`, no server is queried, so an unresponsive server cannot delay the status. */
  async status({ leaders = true }: { readonly leaders?: boolean } = {}): Promise<ClusterStatus> {
    await this.cluster.refresh();
    const regions = this.cluster.regions.map(async (region) => ({
      name: region.name,
      leader: leaders ? await region.leader() : undefined,
      parts: region.processes.map(statusOf),
    }));
    const links = this.cluster.rules.map(({ from, to, quality, reachesTasks = false }) => {
      const { latencyMs = 0, jitterMs = 0, loss = 0, rate } = quality === "cut" ? {} : quality;
      const limit = Number.isFinite(rate) ? rate : undefined;
      return { from, to, cut: quality === "cut", latencyMs, jitterMs, loss, rate: limit, reachesTasks };
    });
    const { faults, operations, containers, network, lossyDisks, composeServices, leaks, warnings } = this.cluster;
    const { networkName } = this.cluster as Pick<ClusterStatus, "networkName">;
    return {
      regions: await Promise.all(regions),
      links,
      faults,
      operations,
      containers,
      network,
      lossyDisks,
      networkName,
      composeServices,
      composeCopy: this.cluster.composeCopy,
      leaks,
      warnings,
    };
  }

  /** Applies the operation, and resolves once its effects have been observed. An invalid operation changes nothing. */
  perform(operation: Operation): Promise<ClusterEvent> {
    return this.#inOrder(() => this.#perform(operation));
  }

  async #perform(asked: Operation): Promise<ClusterEvent> {
    const { cluster } = this;
    await cluster.refresh();
    const operation = await withLeaders(asked, cluster);
    cluster.check(operation, { now: true });
    let performed: Performed = { fault: undefined };
    const report = await reportOn(cluster, operation, async () => {
      performed = await cluster.perform(operation);
    });
    const { damage, uncovered = [], shutdowns = [] } = performed;
    const ofDisks =
      damage?.length === 0 && uncovered.length === 0
        ? ["Nothing was lost: all changes were synced, or survived by the seed."]
        : [...describeDamage(damage ?? []), ...uncovered.map(({ reason }) => `Not tested: ${reason}.`)];
    const details = [...shutdowns.map((it) => `${describeShutdown(it)}.`), ...ofDisks];
    const head = { id: this.#events.length + 1, time: new Date().toISOString(), operation };
    const [lines = [], briefLines] = [report.lines, report.briefLines].map((it) => it?.toSpliced(1, 0, ...details));
    const event = { ...head, ...performed, ...report, lines, briefLines };
    this.#events.push(event);
    for (const listener of this.#listeners) listener(event);
    return event;
  }
}

function statusOf({ id, role, state, pid, http, directHttp, rpc, logFile }: ProcessStatus): ProcessStatus {
  return { id, role, state, pid, http, directHttp, rpc, logFile };
}
