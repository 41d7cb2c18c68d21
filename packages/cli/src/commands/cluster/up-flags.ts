// The flags that describe a cluster, for every command that starts one.
import { Cluster, type ClusterOptions, ContainerCluster, type Regions } from "@steppe/cluster";
import { type Flags, UsageError } from "../../command-line.ts";

export const UP_HELP = `    -regions us,eu,ap    Their names. Default us,eu,ap.
    -servers N           Servers of each region. Default 2.
    -workers N           Processes of each that only schedule. Default 0: servers schedule.
    -clients N           Node agents of each. Default 1.
    -nats-nodes N        NATS nodes of each, 1 or 3; 0: none, with one server. Default 1.
    -http-port N         HTTP API of the first server of the first region; each further region has 1000
                         more, each further server 10 more. 0: any that are free. Default 4646.
    -docker              In containers, with mutual TLS between all parts: those of deploy/compose.yaml.
                         Only links between regions can then be cut or slow.`;

export const UP_FLAGS = {
  regions: "list",
  servers: "number",
  workers: "number",
  clients: "number",
  "nats-nodes": "number",
  "http-port": "number",
  docker: "switch",
} as const;

export type UpFlags = Flags<typeof UP_FLAGS>;

const HTTP_PORT = 4646;

export function start(flags: UpFlags, more: ClusterOptions & { readonly folder: string }): Promise<Regions> {
  const options = checkUpFlags(flags);
  if (!flags.docker) return Cluster.start({ ...options, ...more });
  const regions = flags.regions.length > 0 ? flags.regions : ["us", "eu", "ap"];
  return ContainerCluster.start({ folder: more.folder, regions, ha: options.natsNodes === 3 });
}

export function checkUpFlags(flags: UpFlags): ClusterOptions {
  const options = clusterOptions(flags);
  const { servers = 2, natsNodes = 1 } = options;
  if (flags.docker && !(servers === 2 && natsNodes === 1) && !(servers === 3 && natsNodes === 3)) {
    throw new UsageError("with -docker a region has -servers 2 -nats-nodes 1 or -servers 3 -nats-nodes 3");
  }
  return options;
}

function clusterOptions(flags: UpFlags): ClusterOptions {
  const names = flags.regions.length > 0 ? flags.regions : ["us", "eu", "ap"];
  const wrong = names.find((name, i) => !/^[a-z0-9][a-z0-9-]*$/i.test(name) || names.indexOf(name) !== i);
  if (wrong !== undefined)
    throw new UsageError(`-regions needs different names of letters, digits and dashes, got ${JSON.stringify(wrong)}`);
  const natsNodes = ([0, 1, 3] as const).find((count) => count === (flags["nats-nodes"] ?? 1));
  if (natsNodes === undefined) throw new UsageError("-nats-nodes must be 0, 1 or 3");
  const port = flags["http-port"] ?? HTTP_PORT;
  return {
    regions: names.map((name, i) => ({ name, httpPort: port && port + 1000 * i })),
    servers: count("servers", flags.servers, 1),
    workers: count("workers", flags.workers, 0),
    clients: count("clients", flags.clients, 0),
    natsNodes,
  };
}

function count(name: string, value: number | undefined, min: number): number | undefined {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= 9)) return value;
  throw new UsageError(`-${name} must be a whole number from ${min} to 9`);
}
