// A container cluster's plan: its topology plus Docker settings. A stored format, from which a cluster is restored.

import type { ContainerSettings } from "../../cluster-handle.ts";
import type { ComposeOptions } from "../../faults/compose-services.ts";
import type { Role } from "../../process.ts";
import { checkExposure } from "../../topology/agent-config.ts";
import { type AgentConfig, type ClusterOptions, checkOptions } from "../../topology/options.ts";
import { type ProcessPlan, planTopology, type RegionPlan, regionOf } from "../../topology/topology.ts";
import { planNetworks } from "./compose/networks.ts";
import { type ComposeProject, checkServices, composeFiles } from "./compose/read-project.ts";
import { CONTROL_PORT, type Forward } from "./router/protocol.ts";

/**
 * Options of `ContainerCluster.start`. By default a region has one worker, or two workers and two node agents if it has
 * three servers and three NATS nodes.
 */
export interface ContainerOptions extends ClusterOptions, ComposeOptions {
  /**
   * Allows jobs to use the docker driver. Anyone who can register a job then controls the Docker engine. Default:
   * false.
   */
  readonly dockerJobs?: boolean | undefined;
  /** Keeps each process's data on an in-memory disk of this size, at least 16, which `fill-disk` then fills. */
  readonly diskSizeMb?: number | undefined;
  /** The image of servers, workers and node agents. Default: `STEPPE_IMAGE`, or else this installation of Steppe. */
  readonly image?: string | undefined;
  /** Enables mutual TLS between the processes. Default: true, unless `STEPPE_TLS` is `off`. */
  readonly tls?: boolean | undefined;
}

export interface Plan
  extends ContainerSettings,
    Pick<ContainerOptions, "network" | "latency" | "lossyDisks" | "logLevel"> {
  readonly tls: boolean;
  readonly acl: boolean;
  /** The address of this machine at which the API proxy serves the servers' HTTP APIs. */
  readonly publish: string;
  /** The directory with a `ROLE.hcl` for each role. Default: `deploy/config`. */
  readonly configFolder: string | undefined;
  /** Whether the Compose project needs networks besides the cluster's own. */
  readonly hasProjectNetworks?: boolean | undefined;
  /** The cluster's containers. */
  readonly parts: readonly ContainerPlan[];
}

export interface ContainerPlan extends ProcessPlan {
  /** The container's host name, such as `eu-server-1`. */
  readonly name: string;
  /** The container's number in the cluster, which determines its IP address. The router has 0. */
  readonly index: number;
  readonly forwards: readonly Forward[];
  readonly config: AgentConfig;
  readonly env: NodeJS.ProcessEnv;
}

/** The ports on which each role listens for other processes: NATS for clients and peers, servers for gRPC. */
const PORTS: Readonly<Record<Role, readonly number[]>> = {
  nats: [4222, 6222],
  server: [4647],
  worker: [],
  client: [],
};
const DISK_SIZE_MB_MIN = 16;
const COMPOSE_KEYS = ["compose", "composeRegions", "composeProfiles", "composeMounts", "composeDns"];

export const CONTAINER_KEYS: readonly string[] = ["dockerJobs", "diskSizeMb", "image", "tls", ...COMPOSE_KEYS];

/** Throws for options that cannot work. */
export function planContainers(
  options: ContainerOptions,
  env: NodeJS.ProcessEnv,
  project?: ComposeProject,
): { plan: Plan; warnings: string[] } {
  if (options.networkInterface !== undefined) {
    throw new Error(
      "networkInterface does not apply to containers, whose tasks get the address of their node's container",
    );
  }
  checkOptions(options, CONTAINER_KEYS);
  const { regions, warnings } = planTopology(
    { ...options, regions: options.regions ?? project?.regions },
    { docker: true },
  );
  checkRegions(regions);
  checkServices(
    project?.services ?? [],
    regions.map(({ name }) => name),
  );
  checkSettings(options);
  const parts = regions.flatMap(({ processes }) => processes).map((it, n) => planContainer(it, n + 1, options));
  const hasProjectNetworks = project && planNetworks(project.model).some(({ isOfCluster }) => !isOfCluster);
  // If the Compose project has networks of its own, set `network` to start the network emulator, which attaches the
  // cluster's containers to those networks.
  const network = hasProjectNetworks || options.network;
  const compose = project && { ...composeSettingsOf(options), hasProjectNetworks };
  const { dockerJobs, diskSizeMb, latency, lossyDisks, acl = false, tls = env.STEPPE_TLS !== "off" } = options;
  const image = options.image ?? (env.STEPPE_IMAGE || undefined);
  const publish = env.STEPPE_PUBLISH || "127.0.0.1";
  for (const { id, role, config } of parts) if (role === "server") checkExposure(id, publish, config, acl);
  const configFolder = env.STEPPE_CONFIG || undefined;
  return {
    plan: {
      dockerJobs,
      diskSizeMb,
      image,
      network,
      latency,
      lossyDisks,
      logLevel: options.logLevel,
      tls,
      acl,
      publish,
      configFolder,
      parts,
      ...compose,
    },
    warnings: [...warnings, ...(project?.warnings ?? [])],
  };
}

export function composeSettingsOf(options: ComposeOptions): ContainerSettings {
  const { composeRegions, composeProfiles, composeMounts, composeDns } = options;
  return { compose: composeFiles(options), composeRegions, composeProfiles, composeMounts, composeDns };
}

export function regionsOf({ parts }: Plan): RegionPlan[] {
  const inRegion = (name: string): ContainerPlan[] => parts.filter(({ region }) => region === name);
  return [...new Set(parts.map(({ region }) => region))].map((name) => regionOf(name, inRegion(name)));
}

/**
 * The host name by which peers reach the container: a DNS alias of the router, which proxies the connections. The
 * container's certificate includes this name.
 */
export function linkHost({ region, role }: ContainerPlan): string {
  return `${region.toLowerCase()}-${role}`;
}

/** `host:port` of the router for each port that the container listens on. */
export function linkAddresses(container: ContainerPlan): string[] {
  return container.forwards.map(({ from }) => `${linkHost(container)}:${from}`);
}

export function withRole({ parts }: Plan, role: Role, region?: string): readonly ContainerPlan[] {
  return parts.filter((it) => it.role === role && it.region === (region ?? it.region));
}

export function hasApi({ role }: ContainerPlan): boolean {
  return role === "server" || role === "client";
}

export function hasDisk({ role }: Pick<ContainerPlan, "role">): boolean {
  return role !== "worker";
}

function planContainer(plan: ProcessPlan, index: number, options: ClusterOptions): ContainerPlan {
  const { id, role } = plan;
  const agent = role === "nats" ? undefined : options;
  const config = agent?.config?.({ id, role }) ?? {};
  const fixed = ["data_dir", "bind_addr", "addresses", "ports"].find((option) => Object.hasOwn(config, option));
  if (fixed !== undefined) throw new Error(`config of ${id}: ${fixed} cannot be changed in a container`);
  if ((config.tls as AgentConfig | undefined)?.http) throw new Error(`config of ${id}: tls.http is not supported`);
  return {
    ...plan,
    name: id.replace("/", "-"),
    index,
    forwards: PORTS[role].map((to, i) => ({ from: CONTROL_PORT + 2 * index + i, to })),
    config,
    env: agent?.env?.({ id, role }) ?? {},
  };
}

function checkRegions(regions: readonly RegionPlan[]): void {
  if (regions.length === 0) throw new Error("a container cluster requires at least one region");
  const seen = new Set<string>();
  for (const { name, processes } of regions) {
    if (!processes.some(({ role }) => role === "server"))
      throw new Error(`region ${name} requires at least one server`);
    // The name goes into host names.
    if (!/^[a-z0-9][a-z0-9-]{0,49}$/i.test(name)) {
      throw new Error(
        `in containers, a region name must consist of at most 50 letters, digits and dashes, got ${JSON.stringify(name)}`,
      );
    }
    if (seen.has(name.toLowerCase())) throw new Error(`region ${name} differs from another only in case`);
    seen.add(name.toLowerCase());
  }
}

function checkSettings(options: ContainerOptions): void {
  const { diskSizeMb = DISK_SIZE_MB_MIN, image } = options;
  if (!Number.isInteger(diskSizeMb) || diskSizeMb < DISK_SIZE_MB_MIN) {
    throw new Error(`the disk size must be a whole number of ${DISK_SIZE_MB_MIN} MB or more, got ${diskSizeMb}`);
  }
  if (image !== undefined && (typeof image !== "string" || !/^\w\S*$/.test(image))) {
    throw new Error(`image must be a name such as steppe:dev, got ${JSON.stringify(image)}`);
  }
  for (const key of ["dockerJobs", "tls"] as const) {
    if (typeof (options[key] ?? false) !== "boolean") throw new Error(`${key} must be true or false`);
  }
}
