// The table of fault scenarios. The caller chooses the region that each fault hits.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type ClusterProcess, type ContainerCluster, type Region, request } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import { mockTaskJob } from "../../support/jobs.ts";
import type { RegionFigures } from "./figures.ts";
import { ask } from "./load.ts";

const run = promisify(execFile);

export interface Injected {
  /** What was broken, in words. */
  readonly what: string;
  /** When the fault began, by `performance.now()`. Default: when `inject` was called. */
  readonly at?: number;
  heal(): Promise<unknown>;
}

export interface Scenario {
  readonly name: string;
  /** How long the fault lasts. */
  readonly holdMs: number;
  inject(cluster: ContainerCluster, region: Region): Promise<Injected>;
  readonly targets: readonly Target[];
}

export type Pauses = Pick<RegionFigures, "longestGapMs" | "longestSchedulingGapMs">;

/** An upper limit on a measurement of the faulted region, or of the other regions. */
export type Target = {
  readonly what: string;
  /** Milliseconds, or a ratio. */
  readonly most: number;
} & (
  | { readonly of: "faulted"; figure(region: Pauses): number }
  | { readonly of: "others"; figure(region: RegionFigures): number }
);

const writesWithin = (ms: number): Target => ({
  what: "longest time without a write",
  of: "faulted",
  figure: (it) => it.longestGapMs,
  most: ms,
});
const schedulesWithin = (ms: number): Target => ({
  what: "longest time without an evaluation",
  of: "faulted",
  figure: (it) => it.longestSchedulingGapMs,
  most: ms,
});
const forwardsWithin = (ms: number): Target => ({
  what: "slowest request for the region",
  of: "others",
  figure: (it) => it.slowestForwardMs,
  most: ms,
});
/** The other regions must be unaffected: their writes continue at the usual pace. */
const UNNOTICED: Target = {
  what: "longest time without a write elsewhere",
  of: "others",
  figure: (it) => it.longestGapMs,
  most: 500,
};
const SAME_P99: Target = {
  what: "p99 elsewhere, against before",
  of: "others",
  figure: (it) => (it.p99BeforeMs === 0 ? 1 : it.p99DuringMs / it.p99BeforeMs),
  most: 1.1,
};

const SERVER_LOST = [writesWithin(200), UNNOTICED];
const LEADER_LOST = [writesWithin(5_000), schedulesWithin(10_000), UNNOTICED];
const REGION_DEAD = [forwardsWithin(2_000), UNNOTICED, SAME_P99];
const REGION_HANGS = [forwardsWithin(5_000), UNNOTICED, SAME_P99];
const LOCALLY_UNNOTICED = [UNNOTICED, writesWithin(500)];
const CLOCK_JUMPS = [writesWithin(500), schedulesWithin(10_000), UNNOTICED];

type Operation = Parameters<ContainerCluster["apply"]>[0];
/** Returns the operations to apply to one process or region. */
type Act = (name: string, region: Region) => readonly Operation[];
type Choose = (region: Region, cluster: ContainerCluster) => Promise<readonly string[]> | readonly string[];

/** Builds a scenario whose processes are chosen at the time of injection. */
function on(name: string, act: Act, choose: Choose, targets: readonly Target[], holdMs = 8_000): Scenario {
  return {
    name,
    holdMs,
    targets,
    async inject(cluster, region) {
      const names = await choose(region, cluster);
      if (names.length === 0) throw new Error(`${region.name} has no part for "${name}"`);
      const at = performance.now();
      const faults = await Promise.all(names.flatMap((it) => act(it, region)).map((it) => cluster.apply(it)));
      const heal = () => Promise.all(faults.map((fault) => fault && cluster.undo(fault.id)));
      return { at, what: `${name}: ${names.join(", ")}`, heal };
    },
  };
}

const verb =
  (kind: string, flags = ""): Act =>
  (name) => [`${kind} ${name} ${flags}`.trim()];
const [kill, stop, pause, restart] = [verb("kill"), verb("stop"), verb("pause"), verb("restart")];
const fromNats =
  (oneWay: boolean): Act =>
  (target, { nats }) =>
    nats.map(({ id }) => ({ kind: "cut", target, from: id, oneWay }));

const ids = (parts: readonly ClusterProcess[]): string[] => parts.map(({ id }) => id);
const anyBut = (parts: readonly ClusterProcess[], [other]: readonly string[]) =>
  ids(parts)
    .filter((id) => id !== other)
    .slice(0, 1);
const leader: Choose = async (region) => [await until(`${region.name} has a leader`, () => region.leader())];
const streamLeader: Choose = async (region, cluster) => [await findStreamLeader(region, cluster)];
const followingServer: Choose = async (region, cluster) => anyBut(region.servers, await leader(region, cluster));
const followingNats: Choose = async (region, cluster) => anyBut(region.nats, await streamLeader(region, cluster));
const firstNode: Choose = ({ name }) => [`${name}/client-1`];
const allNats: Choose = ({ nats }) => ids(nats);
const allServers: Choose = ({ servers }) => ids(servers);
const everything: Choose = ({ name }) => [name];

export const SCENARIOS: readonly Scenario[] = [
  on("kill -9 a server", kill, followingServer, SERVER_LOST),
  on("stop a server", stop, followingServer, SERVER_LOST),
  on("pause a server", pause, followingServer, [writesWithin(5_000), UNNOTICED]),
  on("restart a server", restart, followingServer, SERVER_LOST),
  on("kill -9 the leader", kill, leader, LEADER_LOST),
  on("stop the leader", stop, leader, LEADER_LOST),
  on("pause the leader", pause, leader, LEADER_LOST, 12_000),
  midEvaluation(),
  on("kill -9 a NATS node", kill, followingNats, [writesWithin(5_000), UNNOTICED]),
  on("kill -9 the stream leader", kill, streamLeader, LEADER_LOST),
  on("pause the stream leader", pause, streamLeader, LEADER_LOST, 15_000),
  on("kill -9 all NATS nodes of a region", kill, allNats, [UNNOTICED], 6_000),
  on("kill -9 a node agent", kill, firstNode, [writesWithin(500), UNNOTICED], 20_000),
  on("pause a node agent", pause, firstNode, [writesWithin(500), UNNOTICED], 15_000),
  on("kill -9 a whole region", kill, everything, REGION_DEAD, 10_000),
  on("pause all servers of a region", pause, allServers, REGION_HANGS, 12_000),
  disconnect(),
  on("partition a region from the others", verb("cut"), everything, [...REGION_HANGS, writesWithin(500)], 12_000),
  on("one-way cut: a region hears no other", verb("cut", "-one-way"), everything, LOCALLY_UNNOTICED, 12_000),
  on("partition a server from NATS", fromNats(false), followingServer, [writesWithin(5_000), UNNOTICED], 12_000),
  on("partition the leader from NATS", fromNats(false), leader, LEADER_LOST, 15_000),
  on("one-way cut: the leader hears no NATS", fromNats(true), leader, LEADER_LOST, 15_000),
  on("lossy links between regions (20 %)", verb("slow", "* -loss 20%"), everything, LOCALLY_UNNOTICED, 12_000),
  on("slow links between regions (4 kB/s)", verb("slow", "* -rate 4000"), everything, LOCALLY_UNNOTICED, 12_000),
  on("clock jump: the leader, 90 s ahead", verb("clock", "-offset 90s"), leader, CLOCK_JUMPS),
  on("clock jump: the leader, 90 s behind", verb("clock", "-offset -90s"), leader, CLOCK_JUMPS),
  rollingRestart(),
  drain(),
];

/** A worker is killed while it computes hundreds of placements. */
function midEvaluation(): Scenario {
  return {
    name: "kill -9 a worker in mid-evaluation",
    holdMs: 8_000,
    targets: [writesWithin(500), schedulesWithin(10_000), UNNOTICED],
    async inject(cluster, region) {
      const job = mockTaskJob("burst", { count: 300, type: "batch", cpu: 1, config: { run_for: "1ms" } });
      const worker = cluster.process(`${region.name}/worker-1`);
      await ask(region, "PUT", "/v1/jobs", { Job: job });
      await worker.kill();
      return {
        what: `killed ${worker.id} just after 300 placements were asked for`,
        async heal() {
          await worker.start();
          await ask(region, "DELETE", "/v1/job/burst?purge=true");
        },
      };
    },
  };
}

/** The servers lose their network interfaces, which no fault of a proxy can imitate. */
function disconnect(): Scenario {
  return {
    name: "network disconnect of a region",
    holdMs: 12_000,
    targets: REGION_HANGS,
    async inject(cluster, region) {
      const servers = region.servers.map(({ id }) => cluster.process(id));
      for (const { container } of servers)
        await run("docker", ["network", "disconnect", cluster.networkName, container]);
      return {
        what: `took the servers of ${region.name} off the network`,
        async heal() {
          for (const server of servers) {
            const { address, name, container } = server;
            await run("docker", [
              "network",
              "connect",
              `--ip=${address}`,
              `--alias=${name}`,
              cluster.networkName,
              container,
            ]);
            await server.refresh();
          }
        },
      };
    },
  };
}

/** Restarts a region's servers, workers and NATS nodes, waiting for each before the next. */
function rollingRestart(): Scenario {
  return {
    name: "rolling restart of a region",
    holdMs: 1_000,
    targets: [writesWithin(5_000), schedulesWithin(10_000), UNNOTICED],
    async inject(cluster, region) {
      for (const part of [...region.servers, ...region.workers, ...region.nats]) {
        await cluster.restart(part.id);
        if (part.role === "server") await serves(cluster, part);
        if (part.role === "nats") await until(`${part.id} is healthy`, () => monitor(cluster, part, "/healthz"));
      }
      return {
        what: `restarted the servers, workers and NATS nodes of ${region.name}, one by one`,
        heal: async () => undefined,
      };
    },
  };
}

function drain(): Scenario {
  return {
    name: "drain a node",
    holdMs: 8_000,
    targets: [writesWithin(500), UNNOTICED],
    async inject(_cluster, region) {
      const [node] = await ask(region, "GET", "/v1/nodes");
      const set = (spec: object) => ask(region, "PUT", `/v1/node/${node.ID}/drain`, spec);
      await set({ DrainSpec: { Deadline: 60_000_000_000 } });
      return { what: `drained ${node.Name}`, heal: () => set({ DrainSpec: null, MarkEligible: true }) };
    },
  };
}

export async function serves({ token = "" }: ContainerCluster, { id, http }: ClusterProcess): Promise<void> {
  const options = { headers: { "X-Nomad-Token": token }, timeoutMs: 2_000 };
  const list = () => request("GET", `${http}/v1/jobs?prefix=none`, undefined, options);
  await until(`${id} serves`, async () => (await list()).status === 200);
}

/** Queries a NATS node's monitoring port, which only its own container reaches. Rejects for any status but 200. */
async function monitor(cluster: ContainerCluster, { id }: ClusterProcess, path: string): Promise<Json> {
  return JSON.parse(await cluster.process(id).exec("wget", "-qO-", `http://127.0.0.1:8222${path}`));
}

function findStreamLeader({ name, nats }: Region, cluster: ContainerCluster): Promise<string> {
  const askNode = async (node: ClusterProcess): Promise<string> => {
    const accounts: Json[] = (await monitor(cluster, node, "/jsz?streams=1")).account_details ?? [];
    const stream = accounts.flatMap((it) => it.stream_detail ?? []).find((it) => it.name.startsWith("STEPPE_"));
    const found = nats.find((it) => it.name === stream?.cluster?.leader);
    if (found === undefined) throw new Error(`${node.id} knows of none`);
    return found.id;
  };
  return until(`${name}'s stream has a leader`, () => Promise.any(nats.map(askNode)));
}

/** One line per target: whether it was met, with the measured value and the limit. */
export function describeTargets(scenario: Scenario, figures: readonly RegionFigures[]): string[] {
  return scenario.targets.map((target) => {
    const regions = figures.filter(({ isFaulted }) => isFaulted === (target.of === "faulted"));
    const worst = Math.max(0, ...regions.map(target.figure));
    const isRatio = target.most < 10;
    const show = (value: number) => (isRatio ? value.toFixed(2) : `${Math.round(value)} ms`);
    return `${worst <= target.most ? "met   " : "MISSED"} ${target.what}: ${show(worst)} (at most ${show(target.most)})`;
  });
}
