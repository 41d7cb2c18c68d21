// From options to the list of containers. A plan is plain JSON, so that a cluster can be taken up again from it.

import type { Role } from "../../process.ts";
import type { AgentConfig } from "../../topology/agent-config.ts";
import { type ClusterOptions, checkOptions, DEFAULT_REGIONS, type RegionOptions } from "../../topology/options.ts";
import { fixedPorts } from "../../topology/topology.ts";
import { CONTROL_PORT, type Forward } from "./router/protocol.ts";

/**
 * Options of `ContainerCluster.start`. By default a region has one worker, or two workers and two node agents if it has
 * three servers and three NATS nodes.
 */
export interface ContainerOptions extends ClusterOptions {
  /**
   * Allows jobs to use the docker driver. Anyone who can register a job then controls the Docker engine. Default:
   * false.
   */
  readonly dockerJobs?: boolean | undefined;
  /** Keeps each part's data on an in-memory disk of this size, at least 16. Required by `fill-disk`. */
  readonly diskSizeMb?: number | undefined;
  /** The image of servers, workers and node agents. Default: `STEPPE_IMAGE`, or else this installation of Steppe. */
  readonly image?: string | undefined;
  /** Enables mutual TLS between the parts. Default: true, unless `STEPPE_TLS` is `off`. */
  readonly tls?: boolean | undefined;
}

export interface Plan extends Pick<ContainerOptions, "dockerJobs" | "diskSizeMb" | "image"> {
  readonly tls: boolean;
  readonly acl: boolean;
  /** Address of the host that the servers' HTTP APIs listen on. */
  readonly publish: string;
  /** Has a `ROLE.hcl` for each role. Undefined: `deploy/config`. */
  readonly configFolder: string | undefined;
  readonly parts: readonly PartPlan[];
}

export interface PartPlan {
  /** `eu/server-1`. */
  readonly id: string;
  /** `eu-server-1`. */
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  /** Among all containers; the router has 0. */
  readonly index: number;
  /** On the host. 0: any that is free. */
  readonly httpPort: number;
  readonly forwards: readonly Forward[];
  readonly config: AgentConfig;
  readonly env: NodeJS.ProcessEnv;
}

/** What each role listens on for other parts: NATS for its clients and its peers, servers for gRPC. */
const PORTS: Readonly<Record<Role, readonly number[]>> = {
  nats: [4222, 6222],
  server: [4647],
  worker: [],
  client: [],
};
const DISK_SIZE_MB_MIN = 16;

/** Throws for options that cannot work. */
export function planCluster(options: ContainerOptions, env: NodeJS.ProcessEnv): { plan: Plan; warnings: string[] } {
  if (options.networkInterface !== undefined) {
    throw new Error(
      "networkInterface does not apply to containers, whose tasks get the address of their node's container",
    );
  }
  const warnings = checkOptions(options, ["dockerJobs", "diskSizeMb", "image", "tls"]);
  const regions = (options.regions ?? DEFAULT_REGIONS).map((it) => (typeof it === "string" ? { name: it } : it));
  checkNames(regions.map(({ name }) => name));
  checkSettings(options);
  const parts: PartPlan[] = [];
  for (const region of regions) {
    for (const [role, count] of Object.entries(shapeOf(region, options, warnings)) as [Role, number][]) {
      for (let n = 1; n <= count; n++) parts.push(planPart(region, role, n, parts.length + 1, options));
    }
  }
  fixedPorts([{ parts }]);
  const { dockerJobs, diskSizeMb, acl = false, tls = env.STEPPE_TLS !== "off" } = options;
  const image = options.image ?? (env.STEPPE_IMAGE || undefined);
  const publish = env.STEPPE_PUBLISH || "127.0.0.1";
  const configFolder = env.STEPPE_CONFIG || undefined;
  return { plan: { dockerJobs, diskSizeMb, image, tls, acl, publish, configFolder, parts }, warnings };
}

/** A name of the router that the part's certificate is valid for. */
export function linkHost({ region, role }: PartPlan): string {
  return `${region.toLowerCase()}-${role}`;
}

/** `host:port` of the router for each port that the part listens on. */
export function linkAddresses(part: PartPlan): string[] {
  return part.forwards.map(({ from }) => `${linkHost(part)}:${from}`);
}

export function partsWithRole({ parts }: Plan, role: Role, region?: string): readonly PartPlan[] {
  return parts.filter((part) => part.role === role && part.region === (region ?? part.region));
}

export function hasApi({ role }: PartPlan): boolean {
  return role === "server" || role === "client";
}

export function hasDisk({ role }: Pick<PartPlan, "role">): boolean {
  return role !== "worker";
}

function shapeOf(region: RegionOptions, shared: ClusterOptions, warnings: string[]): Record<Role, number> {
  const { servers = shared.servers, workers = shared.workers, clients = shared.clients } = region;
  const nats = region.natsNodes ?? shared.natsNodes ?? 1;
  if (servers === 0) throw new Error(`region ${region.name} requires at least one server`);
  // The two shapes of deploy/compose.yaml.
  const others = servers === 3 && nats === 3 ? 2 : 1;
  if (nats > 0) return { nats, server: servers ?? 2, worker: workers ?? others, client: clients ?? others };
  if ((servers ?? 1) > 1 || (workers ?? 0) > 0) {
    warnings.push(`Without NATS, region ${region.name} has one server and no workers.`);
  }
  return { nats, server: 1, worker: 0, client: clients ?? 1 };
}

function planPart(region: RegionOptions, role: Role, n: number, index: number, options: ClusterOptions): PartPlan {
  const id = `${region.name}/${role}-${n}`;
  const agent = role === "nats" ? undefined : options;
  const config = agent?.config?.({ id, role }) ?? {};
  const fixed = ["data_dir", "bind_addr", "addresses", "ports"].find((option) => Object.hasOwn(config, option));
  if (fixed !== undefined) throw new Error(`config of ${id}: ${fixed} cannot be changed in a container`);
  if ((config.tls as AgentConfig | undefined)?.http) throw new Error(`config of ${id}: tls.http is not supported`);
  return {
    id,
    name: id.replace("/", "-"),
    region: region.name,
    role,
    index,
    httpPort: role === "server" && region.httpPort ? region.httpPort + 10 * (n - 1) : 0,
    forwards: PORTS[role].map((to, i) => ({ from: CONTROL_PORT + 2 * index + i, to })),
    config,
    env: agent?.env?.({ id, role }) ?? {},
  };
}

/** They become part of host names. */
function checkNames(names: readonly string[]): void {
  if (names.length === 0) throw new Error("a container cluster requires at least one region");
  const seen = new Set<string>();
  for (const name of names) {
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
