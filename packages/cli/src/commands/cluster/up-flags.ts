// The flags that describe a cluster, for every command that starts one.

import {
  type AnyCluster,
  type BaseCluster,
  Cluster,
  type ClusterOptions,
  type ComposeOptions,
  ContainerCluster,
  checkNetwork,
  checkNetworkInterface,
  composeFiles,
  DEFAULT_REGIONS,
  MOUNT_MODES,
  readChoices,
  readCompose,
} from "@steppe/cluster";
import { type Flag, type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";

const HTTP_PORT = 4646;

export const UP_FLAGS = {
  regions: flag.list("us,eu,ap", "Names of the regions. Default: us,eu,ap."),
  servers: flag.number("N", "Servers per region. Default: 2."),
  workers: flag.number(
    "N",
    "Scheduler worker processes per region. With 0, the servers schedule. Default: 0, or 1 with -docker.",
  ),
  clients: flag.number("N", "Node agents (Nomad's clients) per region. Default: 1."),
  "nats-nodes": flag.number(
    "N",
    "NATS nodes per region: 0, 1 or 3. With 0, each region has one server on its embedded log. Default: 1.",
  ),
  "http-port": httpPortFlag(HTTP_PORT),
  "network-interface": flag.text(
    "NAME|IP",
    "Network interface whose address tasks get, by its name or that address. Not with -docker. Default: 127.0.0.1.",
  ),
  network: flag.toggle(
    "Give each process its own network namespace, which partition and degrade require unless you use -docker. Linux only.",
  ),
  latency: flag.text(
    "40ms",
    "One-way latency between regions, also for tasks: one value, or pairs such as us:eu=40ms,us:ap=80ms. Implies -network.",
  ),
  "lossy-disks": flag.toggle(
    "Keep all data on disks that know what was synced, which power-loss requires. Without -docker, implies -network.",
  ),
  acl: flag.toggle("Enable access control, with one management token for all regions."),
  docker: flag.toggle("Run each process in a Docker container, with mutual TLS between them."),
  "docker-jobs": flag.toggle("With -docker: allow jobs to run containers on this machine's Docker engine."),
  "disk-size": flag.text("256MB", "With -docker: limit each process's disk to this size, which fill-disk then fills."),
  compose: flag.texts(
    "FILE",
    `Compose file, or its directory. Its services run under the faults, each in the region of its steppe.region label.
    Implies -docker. Can be repeated.`,
  ),
  "compose-regions": flag.list(
    "us,db=eu",
    "With -compose: regions of services, in place of their labels. A region alone is that of all services that have none.",
  ),
  "compose-profiles": flag.list("NAME", "With -compose: the profiles to enable."),
  "compose-mounts": flag.texts(
    "./data=empty",
    `With -compose: whether a writable bind mount is a private copy, empty, or shared with this machine. A choice alone is that of
    all other mounts. Default: copy. docker.sock=shared lets the services use the engine's socket.`,
  ),
  "compose-dns": flag.text(
    "docker",
    "With -compose: pinned, so that a container's names resolve while it is down, or docker, so that they do not. Default: pinned.",
  ),
};

/**
 * The flags that are stored with a cluster, so that it resumes with the same settings. The last two are not in
 * `UP_FLAGS`, because the chaos commands use those too, and their scenarios have no such options.
 */
export const SETTING_FLAGS = {
  ...UP_FLAGS,
  relay: flag.toggle("Set federation.relay on all servers, so that requests go round a bad link between two regions."),
  "log-level": flag.text(
    "LEVEL",
    "Log level of servers, workers and node agents: trace, debug, info, warn or error. Default: info.",
  ),
};

export type UpFlags = Flags<typeof UP_FLAGS>;

/** Values of flags in a form that can be stored and compared. */
type Settings = Readonly<Record<string, string>>;

export function httpPortFlag(fallback: number): Flag<number | undefined> {
  return flag.number(
    "N",
    `HTTP port of the first region's first server. Each further region adds 1000, and each further server adds 10.
    0 picks free ports. Default: ${fallback}.`,
  );
}

export async function start(flags: UpFlags, more: ClusterOptions = {}): Promise<AnyCluster> {
  if (!usesDocker(flags)) return await Cluster.start({ ...checkUpFlags(flags), ...more });
  const compose = composeOptionsOf(flags);
  const regions = flags.regions.length > 0 ? flags.regions : ((await readCompose(compose))?.regions ?? []);
  const options = { ...checkUpFlags({ ...flags, regions }), ...compose, ...more };
  return await ContainerCluster.start({ ...options, dockerJobs: flags["docker-jobs"], diskSizeMb: diskSizeMb(flags) });
}

function usesDocker({ docker, compose }: UpFlags): boolean {
  return docker ?? compose.length > 0;
}

/** Any other comma is part of a path. */
const AFTER_MOUNT_CHOICE = new RegExp(`(?<==\\w+|(?:^|,)(?:${MOUNT_MODES.join("|")})),`);

export function composeOptionsOf(flags: UpFlags): ComposeOptions {
  const { compose, "compose-regions": regions, "compose-profiles": profiles } = flags;
  const mounts = flags["compose-mounts"].flatMap((it) => it.split(AFTER_MOUNT_CHOICE));
  // `readCompose` checks the values.
  return {
    compose,
    composeRegions: regions.length > 0 ? readChoices(regions) : undefined,
    composeProfiles: profiles.length > 0 ? profiles : undefined,
    composeMounts: mounts.length > 0 ? (readChoices(mounts) as ComposeOptions["composeMounts"]) : undefined,
    composeDns: flags["compose-dns"] as ComposeOptions["composeDns"],
  };
}

/** Converts the flags to cluster options, and throws if they are invalid. */
export function checkUpFlags(given: UpFlags): ClusterOptions {
  const flags = { ...given, docker: usesDocker(given) };
  if (flags.compose.length > 0 && !flags.docker) throw new UsageError("-compose cannot be used with -docker=false");
  const stray = givenUpFlags(flags).find((it) => it.startsWith("-compose-"));
  if (flags.compose.length === 0 && stray !== undefined) throw new UsageError(`${stray} requires -compose`);
  if (flags["docker-jobs"] && !flags.docker) {
    throw new UsageError(
      "-docker-jobs requires -docker: without it, node agents already use this machine's Docker engine",
    );
  }
  if (diskSizeMb(flags) !== undefined && !flags.docker) throw new UsageError("-disk-size requires -docker");
  const networkInterface = flags["network-interface"];
  if (networkInterface !== undefined) {
    if (flags.docker)
      throw new UsageError(
        "-network-interface cannot be used with -docker, where tasks get the address of their node's container",
      );
    checkNetworkInterface(networkInterface);
  }
  const natsNodes = ([0, 1, 3] as const).find((count) => count === flags["nats-nodes"]);
  if (natsNodes !== flags["nats-nodes"])
    throw new UsageError(`-nats-nodes must be 0, 1 or 3, got ${flags["nats-nodes"]}`);
  const options = {
    regions: regionsOf(flags),
    servers: inRange("servers", flags.servers, 1, 9),
    workers: inRange("workers", flags.workers, 0, 9),
    clients: inRange("clients", flags.clients, 0, 9),
    natsNodes,
    acl: flags.acl,
    networkInterface,
    network: flags.network,
    latency: flags.latency,
    lossyDisks: flags["lossy-disks"],
  };
  checkNetwork(options);
  return options;
}

/** The names of the cluster flags that were given, such as `-servers`. */
export function givenUpFlags(flags: UpFlags): string[] {
  return Object.keys(givenSettings(flags)).map((name) => `-${name}`);
}

/** A cluster's settings: the flags that it was started with, and the effective values of the omitted flags. */
export function settingsOf(flags: UpFlags, { regions }: BaseCluster): Settings {
  const [region] = regions;
  return {
    regions: regions.map(({ name }) => name).join(","),
    servers: String(region?.servers.length),
    workers: String(region?.workers.length),
    clients: String(region?.clients.length),
    "nats-nodes": String(region?.nats.length),
    "http-port": String(HTTP_PORT),
    ...(!usesDocker(flags) && { "network-interface": "127.0.0.1" }),
    network: String(flags.latency !== undefined || (!usesDocker(flags) && flags["lossy-disks"] === true)),
    "lossy-disks": "false",
    acl: "false",
    relay: "false",
    "log-level": "info",
    docker: String(usesDocker(flags)),
    "docker-jobs": "false",
    ...givenSettings(flags),
  };
}

/** The agents' configuration for `-relay`: requests can bypass a bad link between two regions through a third. */
export function relayConfig(isOn: boolean | undefined): ClusterOptions["config"] {
  return isOn ? ({ role }) => (role === "server" ? { federation: { relay: true } } : {}) : undefined;
}

/** Describes each given flag that differs from a cluster's settings. */
export function conflicts(flags: UpFlags, settings: Settings): string[] {
  const kept = new Map(Object.entries(settings));
  return Object.entries(givenSettings(flags))
    .filter(([name, value]) => kept.get(name) !== value)
    .map(([name, value]) => `-${name} is ${kept.get(name) ?? "unset"}, not ${value}`);
}

function givenSettings(flags: UpFlags): Settings {
  const size = diskSizeMb(flags);
  const texts = Object.entries({ ...flags, "disk-size": size && `${size}MB`, compose: composeFiles(flags) }).map(
    ([name, value]) => [name, String(value ?? "")] as const,
  );
  return Object.fromEntries(texts.filter(([name, text]) => Object.hasOwn(SETTING_FLAGS, name) && text !== ""));
}

function regionsOf(flags: UpFlags): ClusterOptions["regions"] {
  const names = flags.regions.length > 0 ? flags.regions : DEFAULT_REGIONS;
  const wrong = names.find((name, i) => !/^[a-z0-9][a-z0-9-]*$/i.test(name) || names.indexOf(name) !== i);
  if (wrong !== undefined) {
    throw new UsageError(
      `-regions must be unique names made of letters, digits and dashes, got ${JSON.stringify(wrong)}`,
    );
  }
  const given = inRange("http-port", flags["http-port"], 0, 65_535);
  const port = given ?? HTTP_PORT;
  // In containers, the regions us, eu and ap get the same ports as in deploy/compose.yaml, in whatever order they are
  // named.
  const isAsCompose = flags.docker && given === undefined && names.every((name) => DEFAULT_REGIONS.includes(name));
  const order = isAsCompose ? DEFAULT_REGIONS : names;
  // Only on the usual ports does gRPC take the next one. Beside a port of the user's choice, that may be meant for something else.
  const hasRpcPort = port === HTTP_PORT && !flags.docker;
  return names.map((name) => {
    const httpPort = port && port + 1000 * order.indexOf(name);
    return { name, httpPort, ...(hasRpcPort && { rpcPort: httpPort + 1 }) };
  });
}

function diskSizeMb({ "disk-size": text }: UpFlags): number | undefined {
  if (text === undefined) return undefined;
  const [, number, unit = "m"] = /^([1-9]\d*)(?:([mg])(?:i?b)?)?$/.exec(text.toLowerCase()) ?? [];
  if (number === undefined)
    throw new UsageError(`-disk-size must be a size such as 256MB, got ${JSON.stringify(text)}`);
  return Number(number) * (unit === "g" ? 1024 : 1);
}

function inRange(name: string, value: number | undefined, min: number, max: number): number | undefined {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= max)) return value;
  throw new UsageError(`-${name} must be a whole number from ${min} to ${max}, got ${value}`);
}
