// The arguments of `docker create` for each container. Only volumes are mounted: the engine may not see the host's files.
import { dockerJobsArguments } from "../../tasks/container-tasks.ts";
import { defaultImages } from "./images.ts";
import { hasApi, hasDisk, linkAddresses, linkHost, type PartPlan, type Plan, partsWithRole } from "./plan.ts";
import type { Project } from "./project.ts";
import { CODE, CONFIGS, CONTROL_PORT, DISKS } from "./router/protocol.ts";
import { fixedAddress } from "./subnet.ts";

export const ROUTER = "router";
const ETC = "/etc/steppe";
const COMMON = [
  "--init",
  "--cap-drop=ALL",
  "--security-opt=no-new-privileges:true",
  "--no-healthcheck",
  "--log-driver=json-file",
  "--log-opt=max-size=10m",
  "--log-opt=max-file=2",
];
/** Root, with power over files only. */
const AS_ROOT = ["--user=0:0", "--cap-add=CHOWN", "--cap-add=DAC_OVERRIDE", "--cap-add=FOWNER"];

export interface Site {
  readonly project: Project;
  readonly plan: Plan;
  readonly subnet: string;
}

/** The router is created first, and all volumes with it. It keeps those in memory mounted while their parts are down. */
export function routerArguments({ project, plan, subnet }: Site): string[] {
  const { parts, diskSizeMb, image = defaultImages().steppe } = plan;
  const tmpfs = ["volume-opt=type=tmpfs", "volume-opt=device=tmpfs", `"volume-opt=o=size=${diskSizeMb}m,mode=755"`];
  const disk = diskSizeMb === undefined ? [] : tmpfs;
  return [
    ...project.member(ROUTER),
    ...COMMON,
    ...AS_ROOT,
    `--ip=${fixedAddress(subnet, 0)}`,
    ...new Set(parts.map((part) => `--network-alias=${linkHost(part)}`)),
    `--publish=127.0.0.1::${CONTROL_PORT}`,
    project.mount("code", CODE),
    ...parts.map(({ name }) => project.mount(`${name}-config`, `${CONFIGS}/${name}`)),
    ...parts.filter(hasDisk).map(({ name }) => project.mount(name, `${DISKS}/${name}`, ...disk)),
    "--entrypoint=node",
    image,
    `${CODE}/router-process.js`,
  ];
}

export function partArguments(part: PartPlan, site: Site, image: string | undefined): string[] {
  const { project, plan, subnet } = site;
  return [
    ...project.member(part.name),
    ...COMMON,
    "--read-only",
    "--tmpfs=/tmp",
    `--ip=${fixedAddress(subnet, part.index)}`,
    ...[ETC, "/certs"].map((target) => project.mount(`${part.name}-config`, target, "readonly")),
    ...(hasDisk(part) ? [project.mount(part.name, "/data")] : []),
    ...(hasApi(part) ? ["--publish=127.0.0.1::4646"] : []),
    ...(part.role === "nats" ? natsArguments(part, plan, image) : agentArguments(part, site, image)),
  ];
}

function natsArguments(part: PartPlan, plan: Plan, image: string = defaultImages().nats): string[] {
  const nodes = partsWithRole(plan, "nats", part.region);
  const [forClients, forPeers] = linkAddresses(part);
  const env = {
    REGION: part.region.toLowerCase(),
    NODE: String(nodes.findIndex(({ id }) => id === part.id) + 1),
    STEPPE_NATS_NODES: String(nodes.length),
    STEPPE_TLS: plan.tls ? "on" : "off",
    CLIENT_ADVERTISE: forClients,
    ROUTE_ADVERTISE: forPeers,
    ROUTES: nodes.map((node) => linkAddresses(node)[1]).join(" "),
  };
  return [...variables(env), "--user=1000:1000", "--entrypoint=/bin/sh", image, `${ETC}/start.sh`];
}

function agentArguments({ role, env }: PartPlan, { project, plan }: Site, image: string | undefined): string[] {
  // The default image may be one that an earlier release built, so it only supplies Node.
  const ownCode = [
    project.mount("code", CODE, "readonly"),
    "--entrypoint=node",
    defaultImages().steppe,
    `${CODE}/steppe.js`,
  ];
  return [
    ...(role === "client" && plan.dockerJobs ? dockerJobsArguments() : []),
    ...variables({ ...env, NODE_OPTIONS: `--require=${ETC}/clock.cjs ${env.NODE_OPTIONS ?? ""}`.trim() }),
    ...(image === undefined ? ownCode : [image]),
    role === "worker" ? "worker" : "agent",
    `-config=${ETC}/common.hcl`,
    `-config=${ETC}/agent.json`,
  ];
}

function variables(env: NodeJS.ProcessEnv): string[] {
  return Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [`--env=${name}=${value}`]));
}
