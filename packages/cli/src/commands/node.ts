import { type HostStats, type Node, watchNodeDrain } from "@steppe/api-client";
import { sum } from "@steppe/model/arithmetic";
import { type Api, apiCommand } from "../api/connection.ts";
import { findNode } from "../api/find.ts";
import { queueableCommand } from "../api/queue.ts";
import { assignmentOf, type Flags, UsageError } from "../command-line.ts";
import { secondsOf } from "../duration.ts";
import { flag } from "../flag.ts";
import { type AllocationRow, allocationTable } from "../output/allocations.ts";
import { FORMAT_FLAGS, newestFirst, printFormatted } from "../output/formatted.ts";
import { nodeTable } from "../output/nodes.ts";
import { facts, print, printSection, shortId, table, tableOf } from "../output/print.ts";
import { formatSpan, formatTime } from "../output/time.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

const STATUS_FLAGS = {
  self: flag.switch("Use the node of the agent at -address."),
  allocs: flag.switch("In the list, show the number of running allocations on each node."),
  stats: flag.switch("Also show the host's current resource usage."),
  short: flag.switch("Omit node events and resources."),
  os: flag.switch("In the list, show each node's operating system."),
  quiet: flag.switch("In the list, print only full node IDs."),
  verbose: flag.switch("Show full IDs, addresses, versions and attributes."),
  ...PAGE_FLAGS,
  ...FORMAT_FLAGS,
};

type StatusFlags = Flags<typeof STATUS_FLAGS>;

export const status = apiCommand({
  usage: "node status [options] [NODE]",
  description: `Lists nodes, or shows the status of one. NODE is a node ID or a prefix of one. With -region '*', lists
  the nodes of all regions.`,
  flags: STATUS_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined && !flags.self) return await list(api, flags);
    const node = await findNode(api, name, flags.self);
    if (await printFormatted(flags, node, "Node")) return 0;
    const [allocations, stats] = await Promise.all([
      allocationsOf(api, node),
      // A node that is down returns no statistics.
      flags.stats
        ? api.call("GET /v1/client/stats", { query: { node_id: node.ID } }).catch(() => undefined)
        : undefined,
    ]);
    describe(node, allocations, stats, flags);
    return 0;
  },
});

/** This route returns full allocations instead of stubs, so `JobVersion` comes from the embedded job. */
async function allocationsOf(api: Api, { ID }: Node): Promise<AllocationRow[]> {
  const whole = await api.call("GET /v1/node/{id}/allocations", { id: ID });
  return whole.map((it) => ({ ...it, JobVersion: it.Job?.Version ?? 0 }));
}

async function list(api: Api, flags: StatusFlags): Promise<number> {
  const query = { ...pageQuery(flags), resources: flags.verbose, os: flags.os };
  const nodes = await api.call("GET /v1/nodes", { query });
  if (await printFormatted(flags, newestFirst(nodes), "NodeListStub")) return 0;
  if (flags.quiet) {
    for (const { ID } of nodes) print(ID);
    return 0;
  }
  const running = flags.allocs ? await runningByNode(api) : undefined;
  print(nodes.length === 0 ? "No nodes registered" : nodeTable(nodes, api.connection, flags, running));
  return 0;
}

async function runningByNode(api: Api): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  const query = { filter: 'ClientStatus == "running"' };
  const allocations = await api.with({ namespace: "*" }).call("GET /v1/allocations", { query });
  for (const { NodeID } of allocations) counts.set(NodeID, (counts.get(NodeID) ?? 0) + 1);
  return counts;
}

function describe(
  node: Node,
  allocations: readonly AllocationRow[],
  stats: HostStats | undefined,
  flags: StatusFlags,
): void {
  const drivers = Object.entries(node.Drivers ?? {}).filter(([, it]) => it.Detected);
  const about = facts([
    ["ID", node.ID],
    ["Name", node.Name],
    ["Node Pool", node.NodePool],
    ["Class", node.NodeClass],
    ["DC", node.Datacenter],
    ["Drain", node.DrainStrategy != null],
    ["Eligibility", node.SchedulingEligibility],
    ["Status", node.Status],
    ["Host Volumes", Object.keys(node.HostVolumes ?? {}).join(",")],
    ["Driver Status", drivers.map(([name, it]) => (it.Healthy ? name : `${name} (unhealthy)`)).join(",")],
    ...(stats === undefined ? [] : ([["Uptime", formatSpan(stats.Uptime)]] as [string, string][])),
  ]);
  print(about);
  if (!flags.short) {
    const events = tableOf((node.Events ?? []).toReversed(), [
      ["Time", (it) => formatTime(it.Timestamp)],
      ["Subsystem", (it) => it.Subsystem],
      ["Message", (it) => it.Message],
    ]);
    printSection("Node Events", events);
    printResources(node, allocations, stats);
  }
  printSection("Allocations", allocationTable(allocations, flags.verbose));
  if (flags.verbose)
    printSection("Attributes", facts(Object.entries(node.Attributes ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))));
}

function printResources(node: Node, allocations: readonly AllocationRow[], stats: HostStats | undefined): void {
  const [cpu, memory, disk] = [
    node.NodeResources?.Cpu?.CpuShares ?? 0,
    node.NodeResources?.Memory?.MemoryMB ?? 0,
    node.NodeResources?.Disk?.DiskMB ?? 0,
  ];
  const live = allocations.filter(({ ClientStatus }) => ClientStatus === "running" || ClientStatus === "pending");
  const tasks = live.flatMap(({ AllocatedResources }) => Object.values(AllocatedResources?.Tasks ?? {}));
  const allocated = table(
    ["CPU", "Memory", "Disk"],
    [
      [
        `${sum(tasks.map((it) => it.Cpu?.CpuShares ?? 0))}/${cpu} MHz`,
        `${sum(tasks.map((it) => it.Memory?.MemoryMB ?? 0))}/${memory} MiB`,
        `${sum(live.map((it) => it.AllocatedResources?.Shared?.DiskMB ?? 0))}/${disk} MiB`,
      ],
    ],
  );
  printSection("Allocated Resources", allocated);
  if (stats === undefined) return;
  const mebibytes = (bytes: number) => Math.round(bytes / 1024 / 1024);
  const used = table(
    ["CPU", "Memory"],
    [
      [
        `${Math.round(stats.CPUTicksConsumed)}/${cpu} MHz`,
        `${mebibytes(stats.Memory.Used)}/${mebibytes(stats.Memory.Total)} MiB`,
      ],
    ],
  );
  printSection("Host Resource Utilization", used);
}

const DRAIN_FLAGS = {
  enable: flag.switch("Start draining the node."),
  disable: flag.switch("Stop draining the node."),
  deadline: flag.text(
    "DURATION",
    "Time allowed for migration, after which the remaining allocations are stopped. Default: 1h.",
  ),
  force: flag.switch("Stop all allocations immediately."),
  "no-deadline": flag.switch("Wait for allocations to migrate without a deadline."),
  "ignore-system": flag.switch("Leave allocations of system jobs running."),
  "keep-ineligible": flag.switch("With -disable, keep the node ineligible for scheduling."),
  m: flag.text("TEXT", "Message to record with the drain."),
  meta: flag.texts("NAME=VALUE", "Metadata to record with the drain; repeatable."),
  monitor: flag.switch("Monitor a drain in progress without changing it."),
  detach: flag.switch("Exit immediately instead of monitoring the drain."),
  self: flag.switch("Use the node of the agent at -address."),
  yes: flag.switch("Accepted for compatibility with Nomad; the command never prompts."),
};

type DrainFlags = Flags<typeof DRAIN_FLAGS>;

export const drain = queueableCommand({
  usage: "node drain -enable|-disable|-monitor [options] NODE",
  description: `Starts or stops draining a node. A draining node is ineligible for scheduling, and its allocations
  migrate to other nodes. With -enable, the command monitors the drain until it completes.`,
  flags: DRAIN_FLAGS,
  async run({ api, flags, names }) {
    if ([flags.enable, flags.disable, flags.monitor].filter(Boolean).length !== 1) {
      throw new UsageError("exactly one of -enable, -disable and -monitor is required");
    }
    const node = await findNode(api, names[0], flags.self);
    const { ID } = node;
    if (!flags.monitor) {
      const body = {
        NodeID: ID,
        DrainSpec: flags.enable ? { Deadline: deadlineOf(flags), IgnoreSystemJobs: flags["ignore-system"] } : null,
        MarkEligible: flags.disable && !flags["keep-ineligible"],
        Meta: metaOf(node, flags),
      };
      await api.call("PUT /v1/node/{id}/drain", { id: ID, body });
      print(`Node "${ID}" drain strategy ${flags.enable ? "set" : "unset"}`);
    }
    if (!flags.disable && !flags.detach) await monitor(api, ID);
    return 0;
  },
});

/** The metadata to record with a drain. Cancelling a drain keeps the metadata from its start. */
function metaOf({ LastDrain }: Node, { disable, m, meta }: DrainFlags): Record<string, string> {
  const before = disable ? Object.entries(LastDrain?.Meta ?? {}) : [];
  const message = m === undefined ? [] : [[disable ? "cancel_message" : "message", m] as const];
  return Object.fromEntries([...before, ...message, ...meta.map((text) => assignmentOf("meta", text))]);
}

/** The drain deadline in nanoseconds. -1 stops all allocations at once, and 0 means no deadline. */
function deadlineOf(flags: DrainFlags): number {
  if (flags.force) return -1;
  if (flags["no-deadline"]) return 0;
  return Math.round(secondsOf("deadline", flags.deadline ?? "1h") * 1e9);
}

/** Prints a line whenever an allocation's state changes, until the drain is over. */
async function monitor(api: Api, id: string): Promise<void> {
  const say = (text: string) => print(`${formatTime(Date.now() * 1e6)}: ${text}`);
  const states = new Map<string, string>();
  for await (const { outcome, allocations } of watchNodeDrain(api, id)) {
    for (const it of allocations) {
      const state = it.DesiredStatus === "run" ? it.ClientStatus : `draining, ${it.ClientStatus}`;
      const before = states.get(it.ID);
      if (before !== undefined && before !== state) say(`Alloc "${shortId(it.ID)}" ${state}`);
      states.set(it.ID, state);
    }
    if (outcome !== "draining") return say(`Drain ${outcome === "successful" ? "complete" : outcome} for node ${id}`);
  }
}

export const eligibility = queueableCommand({
  usage: "node eligibility -enable|-disable [options] NODE",
  description: "Marks a node as eligible or ineligible for new allocations. Running allocations are not affected.",
  flags: {
    enable: flag.switch("Mark the node as eligible."),
    disable: flag.switch("Mark the node as ineligible."),
    self: flag.switch("Use the node of the agent at -address."),
  },
  async run({ api, flags, names }) {
    if (flags.enable === flags.disable) throw new UsageError("exactly one of -enable and -disable is required");
    const { ID } = await findNode(api, names[0], flags.self);
    const Eligibility = flags.enable ? "eligible" : "ineligible";
    await api.call("PUT /v1/node/{id}/eligibility", { id: ID, body: { NodeID: ID, Eligibility } });
    print(`Node "${ID}" scheduling eligibility set: ${Eligibility} for scheduling`);
    return 0;
  },
});
