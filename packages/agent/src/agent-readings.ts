// Collects an agent's health, statistics and gauges on demand.

import { cannotSchedule } from "@steppe/api-client";
import type { Capacity } from "@steppe/concurrency";
import type { GaugeRow, GaugeTable } from "@steppe/http";
import type { BrokerStats } from "@steppe/leader";
import { describeLoss } from "@steppe/log-repair";
import { type Clock, formatDuration, knownRegions, MILLISECOND, own, setOwn } from "@steppe/model";
import type { NodeAgent } from "@steppe/node-agent";
import type { Member } from "@steppe/proto";
import { describeRival } from "@steppe/rpc";
import type { SkewWatch } from "@steppe/runtime";
import { type HeapGuard, LOG_SYNCS, type LogPeers, observeLogSync, type Replica, regionHealth } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { Workers } from "@steppe/worker";
import type { Reading } from "./agent-information.ts";
import type { AgentConfig } from "./config/index.ts";
import type { Server } from "./server/server.ts";

/** A server that has had no contact with the log for this long cannot accept writes, and is unhealthy. */
const SILENCE_MAX_MS = 10_000;
/**
 * While a disk of the region is slow, the lease may lapse for this long before servers are unhealthy. Writes need no lease,
 * and the lapse ends once the slow server has handed over, or the lease's duration has grown.
 */
const SLOW_LEASE_MS = 30_000;
/** Timeout for inspecting the region's health. It is short because a scrape must not wait for an election. */
const INSPECT_MS = 500;

/** `natsFault` is the problem, if any, of this server's NATS node. `shortage` says that servers have yet to join. */
export async function serverHealth(
  server: Server | undefined,
  natsFault: string | undefined,
  clock: Clock,
  shortage?: string,
): Promise<{ ok: boolean; message: string }> {
  if (server === undefined) return { ok: false, message: shortage ?? natsFault ?? "starting" };
  // A lack of workers does not fail the check: the server still serves, and a restart of it would not help.
  const scheduling = cannotSchedule(await server.inspector.scheduling());
  const outage = natsFault ?? outageOf(server);
  // A slow disk does not fail the check, because all of the region's disks may be slow. A wrong clock does no harm.
  const warnings = [...server.disks.warnings, ...server.time.warnings, shortage];
  if (outage !== undefined) return { ok: false, message: [outage, ...warnings, scheduling].filter(Boolean).join(". ") };
  // A few unreadable variables do not fail the check, or a load balancer would drop every server of the region.
  const { Writable = true, Problem = "" } = server.keys?.monitor.status() ?? {};
  // A rival (a server that gives this region's name but follows a different log) does not fail the check: each side
  // sees the other as a rival, so a load balancer would drop both.
  const { directory } = server;
  const rival = directory.rivals(clock.monotonicMs()).find(({ Region }) => Region === directory.self().Region);
  // Lost log entries do not fail the check either, because every server may report them at once.
  const losses = (await server.opened.local?.store?.lostEntries.unacknowledged()) ?? [];
  const problems = [Problem, rival && describeRival(rival), ...losses.map(describeLoss), ...warnings, scheduling];
  return { ok: Writable, message: problems.filter(Boolean).join("; ") || "ok" };
}

function outageOf({ opened, disks }: Server): string | undefined {
  const { log, view, clock } = opened.replica;
  if (log.silenceMs() > SILENCE_MAX_MS) return "the region's log is unreachable";
  const graceNs = disks.excusesLapse ? SLOW_LEASE_MS * MILLISECOND : 0;
  return view.lease === undefined || view.lease.Expires + graceNs < clock.wallNs() ? "No cluster leader" : undefined;
}

/** The `stats` of /v1/agent/self, by section. Clients expect all values to be strings. */
export function stats(
  server: Server | undefined,
  client: NodeAgent | undefined,
  clock: Clock,
): Record<string, Record<string, string>> {
  const sections: Record<string, Record<string, string>> = {};
  if (server !== undefined) {
    const { view, watches } = server.opened.replica;
    sections.nomad = {
      server: "true",
      leader: String(server.leadership.term !== undefined),
      leader_addr: view.lease?.Address ?? "",
      log: server.opened.settings.kind,
      applied_index: String(view.index),
      blocking_queries: String(watches.waiting),
    };
    // `nomad check` reads the `raft` section.
    sections.raft = { num_peers: String(ownRegion(server, clock).length - 1), applied_index: String(view.index) };
  }
  if (client !== undefined) {
    const { server: talksTo, running, terminal, heartbeats, silentMs, heartbeatTtlMs } = client.stats();
    sections.client = {
      node_id: client.nodeId,
      known_servers: talksTo,
      num_allocations: String(running + terminal),
      heartbeats: String(heartbeats),
      last_heartbeat: formatDuration(Math.round(silentMs) * 1e6),
      heartbeat_ttl: formatDuration(Math.round(heartbeatTtlMs) * 1e6),
    };
  }
  return sections;
}

function ownRegion({ directory }: Server, clock: Clock): Member[] {
  return directory
    .members(clock.monotonicMs())
    .filter((it) => it.Region === directory.self().Region && it.Status !== "left");
}

export interface Measured {
  readonly config: AgentConfig;
  readonly heap: HeapGuard;
  readonly capacity: Capacity;
  readonly ownNats: LogPeers | undefined;
  /** Undefined while the server starts, and in an agent that is no server. */
  readonly server: Server | undefined;
  readonly client: NodeAgent | undefined;
  readonly nodeSkew: SkewWatch | undefined;
}

export async function readings(measured: Measured): Promise<Reading[]> {
  const { config, heap, capacity, ownNats, server, client, nodeSkew } = measured;
  const groups = await Promise.all([
    heapReadings(heap),
    loadReadings(capacity),
    config.server.enabled ? leaseReadings(server) : undefined,
    server && serverReadings(server),
    server && syncReadings(config, ownNats),
    server && autopilotReadings(server),
    client && clientReadings(client, config.publishesAllocationMetrics),
    nodeSkew && [{ name: "steppe.clock.skew_seconds", value: nodeSkew.skewMs / 1000 }],
  ]);
  return groups.flatMap((it) => it ?? []);
}

/** The refusals are gauges, because a counter is absent until its first event, which `increase()` would then miss. */
function heapReadings({ limitBytes, thresholdBytes, liveBytes, refusals }: HeapGuard): Reading[] {
  return [
    { name: "steppe.heap.limit_bytes", value: limitBytes },
    { name: "steppe.heap.threshold_bytes", value: thresholdBytes },
    { name: "steppe.heap.live_bytes", value: liveBytes },
    ...Object.entries(refusals).map(([kind, value]) => ({ name: "steppe.heap.refusals", value, labels: { kind } })),
  ];
}

function loadReadings({ open, refusals }: Capacity): Reading[] {
  return [
    { name: "steppe.requests.open", value: open },
    ...Object.entries(refusals).map(([limit, value]) => ({
      name: "steppe.overload.refusals",
      value,
      labels: { limit },
    })),
  ];
}

/** A server that waits for its log reports these too, or a region of such servers would not show as leaderless. */
function leaseReadings(server: Server | undefined): Reading[] {
  const value = server?.leadership.term === undefined ? 0 : 1;
  return [
    { name: "nomad.raft.is_leader", value },
    { name: "steppe.lease.held", value },
  ];
}

async function syncReadings(config: AgentConfig, ownNats: LogPeers | undefined): Promise<Reading[]> {
  const observed = await observeLogSync(config, ownNats);
  return LOG_SYNCS.map((mode) => ({ name: "steppe.log.sync", value: mode === observed ? 1 : 0, labels: { mode } }));
}

function serverReadings({
  opened,
  directory,
  duties,
  disks,
  time,
  workers,
  keys,
  snapshotFailures,
}: Server): Reading[] {
  const { Writable = true, UnreadableVariables = [] } = keys?.monitor.status() ?? {};
  const { view, watches } = opened.replica;
  return [
    ...brokerReadings(duties.duties.brokerStats()),
    ...stateReadings(view),
    ...failoverReadings(view, knownRegions([directory.self()])),
    ...workerReadings(opened.replica, workers),
    ...disks.all.flatMap(({ disk, syncMs, isSlow }) => [
      { name: "steppe.disk.sync_ms", value: Math.round(syncMs), labels: { disk } },
      { name: "steppe.disk.slow", value: isSlow ? 1 : 0, labels: { disk } },
    ]),
    { name: "steppe.clock.skew_seconds", value: Math.round(time.skewMs) / 1000 },
    { name: "nomad.raft.appliedIndex", value: view.index },
    { name: "nomad.state.snapshotIndex", value: view.index },
    { name: "steppe.lease.term", value: view.lease?.Term ?? 0 },
    { name: "steppe.snapshot.failures", value: snapshotFailures() },
    { name: "steppe.keyring.writable", value: Writable ? 1 : 0 },
    { name: "steppe.keyring.unreadable_variables", value: UnreadableVariables.length },
    { name: "steppe.blocking_queries", value: watches.waiting },
  ];
}

/** The gauges that a worker process has too. */
export function workerReadings({ view, log }: Replica, workers: Workers): Reading[] {
  return [
    { name: "steppe.log.applied_index", value: view.index },
    { name: "steppe.log.silence_ms", value: log.silenceMs() },
    ...workers.all.map((worker, n) => ({
      name: "steppe.worker.processed",
      value: worker.stats().processed,
      labels: { worker: String(n) },
    })),
  ];
}

/** Only the leader reports these gauges. If the log does not respond in time, the region counts as unhealthy. */
async function autopilotReadings({ leadership, inspector, opened }: Server): Promise<Reading[]> {
  if (leadership.term === undefined) return [];
  const inspected = await inspector.inspect(true, AbortSignal.timeout(INSPECT_MS)).catch(() => undefined);
  const health = inspected && regionHealth(inspected, opened.replica.view.autopilotConfiguration);
  return [
    { name: "nomad.nomad.autopilot.healthy", value: health?.isWhole ? 1 : 0 },
    { name: "nomad.nomad.autopilot.failure_tolerance", value: health?.tolerance ?? 0 },
  ];
}

/** Only the leader has a broker; other servers report none of these gauges. */
function brokerReadings(broker: BrokerStats | undefined): Reading[] {
  if (broker === undefined) return [];
  const byType = Object.entries(broker.byType).flatMap(([type, { ready, unacked }]) => [
    { name: `nomad.nomad.broker.${type}_ready`, value: ready },
    { name: `nomad.nomad.broker.${type}_unacked`, value: unacked },
  ]);
  return [
    { name: "nomad.nomad.broker.total_ready", value: broker.ready },
    { name: "nomad.nomad.broker.total_unacked", value: broker.unacked },
    { name: "nomad.nomad.broker.total_pending", value: broker.waiting },
    { name: "nomad.nomad.broker.total_waiting", value: broker.delayed },
    { name: "nomad.nomad.blocked_evals.total_blocked", value: broker.blocked },
    // Steppe has no plan queue: each plan is checked when its log entry is applied.
    { name: "nomad.nomad.plan.queue_depth", value: 0 },
    ...byType,
  ];
}

function stateReadings(view: StateView): Reading[] {
  const jobs = { pending: 0, running: 0, dead: 0 } as Record<string, number>;
  for (const { job } of view.jobs.byKey.values()) setOwn(jobs, job.Status, (own(jobs, job.Status) ?? 0) + 1);
  const nodes: Record<string, number> = { ready: 0, down: 0 };
  for (const node of view.nodes.nodes)
    if (node !== undefined) setOwn(nodes, node.Status, (own(nodes, node.Status) ?? 0) + 1);
  return [
    ...Object.entries(jobs).map(([status, value]) => ({ name: `nomad.nomad.job_status.${status}`, value })),
    { name: "nomad.nomad.heartbeat.active", value: nodes.ready ?? 0 },
    ...Object.entries(nodes).map(([status, value]) => ({ name: "steppe.nodes", value, labels: { status } })),
    { name: "steppe.state.jobs", value: view.jobs.byKey.size },
    { name: "steppe.state.evaluations", value: view.evaluations.byId.size },
    { name: "steppe.state.allocations", value: view.allocations.byId.size },
    { name: "steppe.state.nodes", value: view.nodes.size },
  ];
}

const COUNTS = ["Queued", "Complete", "Failed", "Running", "Starting", "Lost", "Unknown"] as const;

/** The allocation counts of each task group of each job, by status. */
export function jobGauges(server: Server | undefined, host: string): GaugeTable {
  const rows: GaugeRow[] = [];
  for (const { job, summary } of server?.opened.replica.view.jobs.byKey.values() ?? []) {
    // Child jobs are skipped: they are short-lived, there can be thousands, and their parent's summary counts them.
    if (job.ParentID !== "") continue;
    for (const [group, counts] of Object.entries(summary.Summary)) {
      const Labels = { host, job: job.ID, task_group: group, namespace: job.Namespace };
      rows.push({ Labels, Values: COUNTS.map((count) => counts[count]) });
    }
  }
  return { Names: COUNTS.map((count) => `nomad.nomad.job_summary.${count.toLowerCase()}`), Rows: rows };
}

async function clientReadings(client: NodeAgent, ofTasks: boolean): Promise<Reading[]> {
  const value = client.stats().unacknowledged;
  const own = { name: "steppe.client.updates.unacknowledged", value, labels: { node_id: client.nodeId } };
  return [...(await client.gauges(ofTasks)), own];
}

/**
 * The region that a gauge describes goes in the label `peer`, because a `region=*` request uses the label `region` for
 * the region that reports the gauge.
 */
function failoverReadings({ regions, failovers, singletons }: StateView, known: readonly string[]): Reading[] {
  const decisions = [...failovers.values()];
  const extras = decisions.flatMap(({ Extra }) => Extra.map(({ Count }) => Count));
  const above = (counts: number[]) => counts.reduce((sum, count) => sum + Math.max(count, 0), 0);
  const covering = (peer: string) => decisions.filter(({ Covers }) => Covers.some((it) => it.Region === peer)).length;
  return [
    ...known.flatMap((peer) => [
      { name: "steppe.region.unreachable", value: regions.get(peer)?.Unreachable ? 1 : 0, labels: { peer } },
      { name: "steppe.failover.jobs", value: covering(peer), labels: { peer } },
    ]),
    ...[...singletons.values()].flatMap(({ Namespace: namespace, JobID: job, Status, Missed }) => [
      { name: "steppe.singleton.held", value: Status === "held" ? 1 : 0, labels: { namespace, job } },
      {
        name: "steppe.singleton.last_missed_launch",
        value: (Missed.at(-1)?.To ?? 0) / 1e9,
        labels: { namespace, job },
      },
    ]),
    { name: "steppe.region.draining", value: [...regions.values()].some(({ Draining }) => Draining) ? 1 : 0 },
    { name: "steppe.failover.instances_taken_over", value: above(extras) },
    { name: "steppe.failover.instances_drained", value: above(extras.map((count) => -count)) },
  ];
}
