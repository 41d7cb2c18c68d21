import type { NodePoolInput } from "@steppe/api-client";
import { apiCommand } from "../api/connection.ts";
import { healthSources } from "../api/job-states.ts";
import { queueableCommand } from "../api/queue.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { jobTable } from "../output/jobs.ts";
import { nodeTable } from "../output/nodes.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatSpan } from "../output/time.ts";
import { parseJson, readHclInput } from "../read-input.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

export const apply = queueableCommand({
  usage: "node pool apply [options] FILE|-",
  description: `Creates or updates a node pool from a specification file, such as:

    node_pool "name" {
      description = "…"
      meta { … }
      scheduler_config { … }
    }`,
  flags: { json: flag.switch("Parse the file as JSON, in the format of the HTTP API.") },
  async run({ api, flags, names: [file] }) {
    if (file === undefined) throw new UsageError("FILE is required");
    const text = await readHclInput(file);
    const { parseNodePool } = await import("@steppe/jobspec/files");
    const pool: NodePoolInput = flags.json ? await parseJson<object>(text, file) : parseNodePool(text, file);
    await api.call("PUT /v1/node/pools", { body: pool });
    print(`Successfully applied node pool "${pool.Name}"!`);
    return 0;
  },
});

export const list = apiCommand({
  usage: "node pool list [options]",
  description: "Lists node pools.",
  flags: { ...PAGE_FLAGS, ...FORMAT_FLAGS },
  async run({ api, flags }) {
    const pools = await api.call("GET /v1/node/pools", { query: pageQuery(flags) });
    if (await printFormatted(flags, pools, "NodePool")) return 0;
    const listed = tableOf(pools, [
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
    ]);
    print(listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "node pool info [options] POOL",
  description: "Shows a node pool.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("POOL is required");
    const pool = await api.call("GET /v1/node/pool/{id}", { id: name });
    if (await printFormatted(flags, pool, "NodePool")) return 0;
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
});

export const nodes = apiCommand({
  usage: "node pool nodes [options] POOL",
  description: "Lists the nodes of a node pool.",
  flags: { verbose: flag.switch("Show full IDs, addresses and versions."), ...PAGE_FLAGS, ...FORMAT_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("POOL is required");
    const nodes = await api.call("GET /v1/node/pool/{id}/nodes", { id: name, query: pageQuery(flags) });
    if (await printFormatted(flags, nodes, "NodeListStub")) return 0;
    print(nodes.length === 0 ? "No nodes registered" : nodeTable(nodes, api.connection, flags));
    return 0;
  },
});

export const jobs = apiCommand({
  usage: "node pool jobs [options] POOL",
  description: "Lists the jobs of a node pool.",
  flags: { ...PAGE_FLAGS, ...FORMAT_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("POOL is required");
    const { body: jobs, copied } = await api.reply("GET /v1/node/pool/{id}/jobs", {
      id: name,
      query: pageQuery(flags),
    });
    if (await printFormatted(flags, jobs, "JobListStub")) return 0;
    print(
      jobs.length === 0 ? "No running jobs" : jobTable(jobs, api.connection, await healthSources(api, jobs, copied)),
    );
    return 0;
  },
});

export const remove = queueableCommand({
  usage: "node pool delete [options] POOL",
  description: "Deletes a node pool that has no nodes and no jobs.",
  flags: {},
  async run({ api, names: [name] }) {
    if (name === undefined) throw new UsageError("POOL is required");
    await api.call("DELETE /v1/node/pool/{id}", { id: name });
    print(`Successfully deleted node pool "${name}"!`);
    return 0;
  },
});
