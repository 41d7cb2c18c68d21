// The processes of the soak test, and what each of them uses.
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { ApiClient } from "@steppe/api-client";
import { until } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { HeapProbes } from "../../../test/support/heap.ts";
import { type Machine, Machines } from "../../../test/support/machines.ts";
import { startSteppe } from "../../../test/support/steppe.ts";
import { folderMb, openDescriptors, ownResidentMb, processesOf } from "../live/footprint.ts";
import { apiAt } from "../live/requests.ts";

export const [REGION, OTHER_REGION] = ["main", "other"];
/** The datacenter of the real node agents. */
export const REAL_NODES = "real";
const TIMEOUT_MS = 60_000;

/** By name, such as `main-1: heap MB`. */
export type Figures = Record<string, number>;

/** Three servers with access control and two node agents, and a second region of one server. */
export class Site implements AsyncDisposable {
  readonly #probes = new HeapProbes();
  readonly #machines = new Machines((file) =>
    startSteppe(["agent", "-log-json", "-config", file], { XDG_STATE_HOME: dirname(file), ...this.#probes.env }),
  );
  readonly #token = randomUUID();
  servers!: readonly [Machine, Machine, Machine];
  other!: Machine;
  /** Runs throughout, so that its heap shows a leak. */
  steadyNode!: Machine;
  /** Is restarted, so that its disk shows a leak. */
  restartedNode!: Machine;
  /** One for each of `servers`, with a management token. */
  apis!: readonly [ApiClient, ...ApiClient[]];

  /** `garbageSeconds`: the age at which ended objects are collected. */
  async start(garbageSeconds: number): Promise<void> {
    const token = this.#token;
    this.servers = await this.#machines.three(REGION, serverSettings(token, [], garbageSeconds));
    this.other = await this.#machines.add(OTHER_REGION);
    this.other.configure(OTHER_REGION, 1, [], serverSettings(token, this.servers, garbageSeconds));
    await Promise.all([...this.servers, this.other].map((it) => it.start()));
    const [first, ...others] = this.servers;
    await eventually("a leader", () => apiAt(first.http).call("GET /v1/status/leader"));
    await apiAt(first.http).call("PUT /v1/acl/bootstrap", { body: { BootstrapSecret: token } });
    const apiOf = ({ http }: Machine) => apiAt(http).with({ token, timeoutMs: TIMEOUT_MS });
    this.apis = [apiOf(first), ...others.map(apiOf)];
    for (const api of this.apis) await untilReplicaAnswers(api, OTHER_REGION);
    await untilReplicaAnswers(apiOf(this.other), REGION);
    this.steadyNode = await this.#startNode("steady-node");
    this.restartedNode = await this.#startNode("restarted-node");
  }

  get machines(): Machine[] {
    return [...this.servers, this.other, this.steadyNode, this.restartedNode];
  }

  async measure(): Promise<Figures> {
    const figures: Figures = {};
    for (const machine of [...this.servers, this.other, this.steadyNode]) {
      const { server, copies, NATS } = processesOf([machine]);
      for (const [kind, [pid]] of Object.entries({ "": server, "'s read replicas": copies, "'s NATS": NATS })) {
        if (pid === undefined) continue;
        const name = machine.name + kind;
        figures[`${name}: resident MB`] = ownResidentMb(pid);
        figures[`${name}: descriptors`] = openDescriptors(pid);
        if (!NATS.includes(pid)) figures[`${name}: heap MB`] = await this.#probes.liveMb(pid);
      }
    }
    for (const { name, dataDir } of this.machines) figures[`${name}: disk MB`] = folderMb(dataDir);
    for (const region of [REGION, OTHER_REGION]) {
      for (const [kind, count] of Object.entries(await this.count(region))) figures[`${region}: ${kind}`] = count;
    }
    return figures;
  }

  /** The objects of a region's state that the churn creates. */
  async count(region: string): Promise<Record<string, number>> {
    const api = this.apis[0].with({ region });
    const tables = ["jobs", "evaluations", "allocations", "deployments", "nodes", "acl/tokens"] as const;
    const counts: Record<string, number> = {};
    for (const table of tables) counts[table] = (await api.call(`GET /v1/${table}`)).length;
    return counts;
  }

  async #startNode(name: string): Promise<Machine> {
    const node = await this.#machines.add(name);
    const text = `
      region     = "${REGION}"
      datacenter = "${REAL_NODES}"
      data_dir   = "${node.dataDir}"
      bind_addr  = "127.0.0.1"
      ports { http = ${node.ports.http} }
      acl { enabled = true }
      client {
        enabled = true
        servers = ${JSON.stringify(this.servers.map(rpcAddress))}
        # The disk of a test machine may be nearly full, and ended allocations are to stay as long as they would.
        gc_disk_usage_threshold = 100
      }
      plugin "raw_exec" {
        config { enabled = true }
      }\n`;
    writeFileSync(node.file, text);
    await node.start();
    return node;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#machines[Symbol.asyncDispose]();
    this.#probes[Symbol.dispose]();
  }
}

export function rpcAddress({ ports }: Machine): string {
  return `127.0.0.1:${ports.rpc}`;
}

async function untilReplicaAnswers(api: ApiClient, region: string): Promise<void> {
  const isCopied = async () =>
    (await api.reply("GET /v1/jobs", { region, query: { max_stale: "10s" } })).copied.length > 0;
  await until("a read replica answers", isCopied, { timeoutMs: 2 * TIMEOUT_MS });
}

function serverSettings(token: string, joined: readonly Machine[], garbageSeconds: number): string {
  const thresholds = ["job", "eval", "batch_eval", "deployment", "node", "acl_token"];
  return `
    acl {
      enabled           = true
      replication_token = "${token}"
    }
    server {
      authoritative_region = "${REGION}"
      join                 = ${JSON.stringify(joined.map(rpcAddress))}
      min_heartbeat_ttl    = "5s"
      heartbeat_grace      = "10s"
      # By default, nodes that leave as the leader changes stay ready for five minutes, and deployments wait for them.
      failover_heartbeat_ttl = "15s"
      snapshot_age         = "${Math.ceil(garbageSeconds / 2)}s"
      job_gc_interval      = "${Math.ceil(garbageSeconds / 6)}s"
      ${thresholds.map((kind) => `${kind}_gc_threshold = "${garbageSeconds}s"`).join("\n")}
    }`;
}
