import type { JobListStub, NodeListStub, NodePool } from "@steppe/proto";
import { AGENT_OPTIONS, readApiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import type { CommandBody } from "../commands.ts";
import { FORMAT_FLAGS, FORMAT_OPTIONS, printFormatted } from "../output/formatted.ts";
import { jobTable } from "../output/jobs.ts";
import { nodeTable } from "../output/nodes.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatSpan } from "../output/time.ts";
import { readInput } from "../read-input.ts";

export const apply: CommandBody = {
  usage: `Usage: steppe node pool apply [options] FILE|-

  Makes a node pool, or changes it: node_pool "name" { description = "…", meta { … }, scheduler_config { … } }

  -json                The file is JSON as the API has it.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, { json: "switch" });
    const [file] = names;
    if (file === undefined) throw new UsageError("FILE is needed");
    const text = await readInput(file);
    const { parseNodePool } = await import("@steppe/job-files");
    const pool: { Name?: unknown } = flags.json ? JSON.parse(text) : parseNodePool(text, file);
    await api.put("/v1/node/pools", pool);
    print(`Successfully applied node pool "${pool.Name}"!`);
    return 0;
  },
};

const LIST_FLAGS = { ...FORMAT_FLAGS, filter: "text", "per-page": "number", "page-token": "text" } as const;

export const list: CommandBody = {
  usage: `Usage: steppe node pool list [options]

  Lists node pools.

  -filter EXPRESSION   Only those that it fits.
  -per-page N, -page-token TOKEN
                       So many, from there on.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags } = readApiCommand(args, LIST_FLAGS);
    const page = { filter: flags.filter, per_page: flags["per-page"], next_token: flags["page-token"] };
    const pools = await api.get<NodePool[]>("/v1/node/pools", page);
    if (await printFormatted(flags, pools)) return 0;
    const listed = tableOf(pools, [
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
    ]);
    print(listed);
    return 0;
  },
};

export const info: CommandBody = {
  usage: `Usage: steppe node pool info [options] POOL

  Tells all of a node pool.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, FORMAT_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("POOL is needed");
    const pool = await api.get<NodePool>(`/v1/node/pool/${encodeURIComponent(name)}`);
    if (await printFormatted(flags, pool)) return 0;
    const { NodeIdentityTTL: ttl, SchedulerConfiguration: scheduler } = pool;
    const about = facts([
      ["Name", pool.Name],
      ["Description", pool.Description],
      ...(ttl > 0 ? ([["Node Identity TTL", formatSpan(ttl / 1e9)]] as const) : []),
    ]);
    print(about);
    const meta = Object.entries(pool.Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
    printSection("Metadata", meta.length === 0 ? "No metadata" : facts(meta));
    const more = scheduler?.MemoryOversubscriptionEnabled;
    const configuration =
      scheduler &&
      facts([
        ["Scheduler Algorithm", scheduler.SchedulerAlgorithm],
        ...(more == null ? [] : ([["Memory Oversubscription Enabled", more]] as const)),
      ]);
    printSection("Scheduler Configuration", configuration ?? "No scheduler configuration");
    return 0;
  },
};

const NODES_FLAGS = {
  ...FORMAT_FLAGS,
  filter: "text",
  "per-page": "number",
  "page-token": "text",
  verbose: "switch",
} as const;

export const nodes: CommandBody = {
  usage: `Usage: steppe node pool nodes [options] POOL

  Lists the nodes of a node pool.

  -filter EXPRESSION   Only nodes that it fits.
  -per-page N, -page-token TOKEN
                       So many, from there on.
  -verbose             Whole IDs, addresses, versions.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, NODES_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("POOL is needed");
    const page = { filter: flags.filter, per_page: flags["per-page"], next_token: flags["page-token"] };
    const nodes = await api.get<NodeListStub[]>(`/v1/node/pool/${encodeURIComponent(name)}/nodes`, page);
    if (await printFormatted(flags, nodes)) return 0;
    print(nodes.length === 0 ? "No nodes registered" : nodeTable(nodes, api.connection, flags));
    return 0;
  },
};

const JOBS_FLAGS = { ...FORMAT_FLAGS, filter: "text", "per-page": "number", "page-token": "text" } as const;

export const jobs: CommandBody = {
  usage: `Usage: steppe node pool jobs [options] POOL

  Lists the jobs of a node pool.

  -filter EXPRESSION   Only jobs that it fits.
  -per-page N, -page-token TOKEN
                       So many, from there on.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, JOBS_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("POOL is needed");
    const page = { filter: flags.filter, per_page: flags["per-page"], next_token: flags["page-token"] };
    const jobs = await api.get<JobListStub[]>(`/v1/node/pool/${encodeURIComponent(name)}/jobs`, page);
    if (await printFormatted(flags, jobs)) return 0;
    print(jobs.length === 0 ? "No running jobs" : jobTable(jobs, api.connection));
    return 0;
  },
};

export const remove: CommandBody = {
  usage: `Usage: steppe node pool delete [options] POOL

  Deletes a node pool that has no nodes and no jobs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, names } = readApiCommand(args, {});
    const [name] = names;
    if (name === undefined) throw new UsageError("POOL is needed");
    await api.delete(`/v1/node/pool/${encodeURIComponent(name)}`);
    print(`Successfully deleted node pool "${name}"!`);
    return 0;
  },
};
