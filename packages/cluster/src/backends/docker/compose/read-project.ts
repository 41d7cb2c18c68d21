// Reads the user's files with `docker compose config`, and assigns each service to a region.

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { own } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import {
  ALL_OTHERS,
  type ComposeOptions,
  type ComposeService,
  DNS_MODES,
  howToPlace,
  serviceMachine,
} from "../../../faults/compose-services.ts";
import { DEFAULT_REGIONS } from "../../../topology/options.ts";
import { JOINED_LABELS } from "../emulator/protocol.ts";
import { withBuilds } from "./builds.ts";
import { compose, warningIn } from "./command.ts";
import { ENGINE_MOUNT } from "./engine-socket.ts";
import { checkFileSize } from "./file-size.ts";
import { findTrees, type Tree } from "./host-mounts.ts";
import { findLimits } from "./limits.ts";
import { type Model, replicasOf, SERVICE_LABELS, type ServiceModel, sharedService } from "./model.ts";
import { parseModel } from "./model-text.ts";
import { planNetworks } from "./networks.ts";
import { protocolOf, publishedBy } from "./ports.ts";

export interface ComposeProject {
  readonly model: Model;
  /** Where Compose finds `.env`. */
  readonly directory: string;
  readonly services: readonly ComposeService[];
  /**
   * The cluster's default regions: us, eu and ap or, if a service is in any other region, only the services' regions.
   */
  readonly regions: readonly string[];
  /** The host paths that the services can write to or whose mode the user chose, each with the mounts below it. */
  readonly trees: readonly Tree[];
  /** Whether the user lets the services use the engine's socket. */
  readonly sharesEngine: boolean;
  /** The subnets that the Compose file specifies. Only one Docker network at a time can use each subnet. */
  readonly subnets: readonly string[];
  readonly warnings: readonly string[];
}

/** Each container takes a call of Compose and a fixed address, so a slip such as `replicas: 1000000` would never end. */
const CONTAINERS_MAX = 1000;
const USUAL_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
/** Compose uses the first of these override files that exists, whichever default name the main file has. */
const OVERRIDES = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];

/** The absolute paths of the Compose files. Undefined if the options name none. */
export function composeFiles({ compose: given = [] }: ComposeOptions): string[] | undefined {
  const files = typeof given === "string" ? [given] : given;
  if (!Array.isArray(files) || files.some((it) => typeof it !== "string" || it === ""))
    throw new Error("compose must be the path of a Compose file, or a list of them");
  return files.length === 0 ? undefined : files.map((it) => resolve(it));
}

/** Undefined if the options name no Compose file. Rejects with all reasons why the project cannot run under faults. */
export async function readCompose(options: ComposeOptions): Promise<ComposeProject | undefined> {
  const { composeRegions = {}, composeProfiles = [], composeMounts = {}, composeDns } = options;
  const files = composeFiles(options);
  if (files === undefined) {
    if (Object.keys({ ...composeRegions, ...composeMounts }).length + composeProfiles.length === 0 && !composeDns)
      return undefined;
    throw new Error("the regions, profiles, mounts and DNS of Compose services require a Compose file: add -compose");
  }
  if (composeDns !== undefined && !DNS_MODES.includes(composeDns))
    throw new Error(`the DNS of Compose services must be ${DNS_MODES.join(" or ")}, got ${JSON.stringify(composeDns)}`);
  const { directory, paths } = locate(files);
  const usual = [...USUAL_NAMES, ...OVERRIDES].map((it) => join(directory, it));
  for (const file of paths.length > 0 ? paths : usual) checkFileSize(file);
  const warnings: string[] = [];
  const onLine = (line: string): void => {
    const warning = warningIn(line);
    if (warning !== undefined && !/is obsolete/.test(warning)) warnings.push(`Compose: ${warning}`);
  };
  const args = [...paths.map((it) => `--file=${it}`), ...composeProfiles.map((it) => `--profile=${it}`), "config"];
  const read = async (format: "json" | "yaml"): Promise<Model> =>
    parseModel(await compose([...args, `--format=${format}`], { cwd: directory, onLine }), format);
  // YAML is only a fallback, because Compose garbles YAML strings that begin with a line break. JSON output fails if a
  // build has an SSH key.
  const printed = await read("json").catch(() => read("yaml"));
  // JSON output omits the project's `models`.
  const lacksModels = printed.models === undefined && Object.values(printed.services).some((it) => it.models);
  const complete = lacksModels ? { ...printed, models: (await read("yaml")).models } : printed;
  const model = withBuilds(complete, (text) => warnings.push(text));
  const services = placeServices(model, composeRegions);
  const trees = findTrees(model, directory, composeMounts, services);
  const sharesEngine = own(composeMounts, ENGINE_MOUNT) === "shared";
  const limits = findLimits(model, services, sharesEngine);
  if (limits.refusals.length > 0)
    throw new Error([`${files.join(", ")} cannot run under Steppe's faults:`, ...limits.refusals].join("\n  "));
  const named = [...new Set(services.flatMap(({ region }) => region ?? []))];
  const regions = named.every((it) => DEFAULT_REGIONS.includes(it)) ? DEFAULT_REGIONS : named;
  const subnets = planNetworks(model).flatMap(({ pool }) => pool?.subnet ?? []);
  return {
    model,
    directory,
    services,
    regions,
    trees,
    sharesEngine,
    subnets,
    warnings: [...new Set([...warnings, ...limits.warnings])],
  };
}

/** Throws if a service is in an unknown region, or has the name of a region or of a cluster process. */
export function checkServices(services: readonly ComposeService[], regions: readonly string[]): void {
  const reserved = new RegExp(`^(${regions.join("|")})(-(api|(nats|server|worker|client)(-\\d+)?))?$`, "i");
  for (const { name, region, instanceOf = name } of services) {
    if (region !== undefined && !regions.includes(region))
      throw new Error(
        `the service ${name} is in the unknown region ${region}: expected one of ${regions.join(", ")}${didYouMean(region, regions)}`,
      );
    const taken = [name, instanceOf].find((it) => reserved.test(it));
    if (taken !== undefined)
      throw new Error(`${taken} is the name of a region or of one of its processes: rename the service or the region`);
  }
}

/**
 * A single file with a default name is combined with its override file, as by `docker compose up`. For a directory,
 * `paths` is empty, and Compose finds the files.
 */
function locate(files: readonly string[]): { directory: string; paths: string[] } {
  const missing = files.find((it) => !existsSync(it));
  if (missing !== undefined) throw new Error(`cannot read ${missing}: no such file`);
  const [first = ""] = files;
  if (files.length === 1 && statSync(first).isDirectory()) return { directory: first, paths: [] };
  const directory = dirname(first);
  const overrides =
    files.length === 1 && USUAL_NAMES.includes(basename(first)) ? OVERRIDES.map((it) => join(directory, it)) : [];
  return { directory, paths: [...files, ...overrides.filter(existsSync).slice(0, 1)] };
}

export function placeServices({ services }: Model, given: Readonly<Record<string, string>>): ComposeService[] {
  const all = new Map(Object.entries(services));
  const names = [...all.keys()];
  const regions = new Map(Object.entries(given));
  for (const [name, region] of regions) {
    if (typeof region !== "string") throw new Error(`the region of the service ${name} must be a string`);
    if (name === ALL_OTHERS && all.has(region))
      throw new Error(`${region} is a service, not a region: give it one, as in -compose-regions ${region}=eu`);
    if (!all.has(name) && name !== ALL_OTHERS)
      throw new Error(`unknown service ${name}: expected one of ${names.join(", ")}${didYouMean(name, names)}`);
  }
  const ownRegion = (name: string) => regions.get(name) ?? all.get(name)?.labels?.[JOINED_LABELS.region];
  const placed = [...all].map(([name, service]): ComposeService => {
    const owner = sharedService(service.network_mode) ?? name;
    const region = (ownRegion(name) ?? ownRegion(owner) ?? regions.get(ALL_OTHERS)) || undefined;
    return {
      name,
      region,
      machine: region && serviceMachine(region, owner),
      instanceOf: service.labels?.[SERVICE_LABELS.instanceOf] || undefined,
      replicas: replicasOf(service),
      completes: [...all.values()].some(
        (it) => own(it.depends_on, name)?.condition === "service_completed_successfully",
      ),
      port: portOf(name, service),
      ...publishedBy(service),
    };
  });
  const count = placed.reduce((sum, { replicas }) => sum + replicas, 0);
  if (count > CONTAINERS_MAX) {
    const { name } = placed.reduce((most, it) => (it.replicas > most.replicas ? it : most));
    throw new Error(
      `the Compose project has ${count} containers, but a cluster runs at most ${CONTAINERS_MAX}: give ${name} fewer replicas`,
    );
  }
  if (placed.some(({ region }) => region !== undefined)) return placed;
  const [example] = names;
  if (example === undefined) throw new Error("the Compose project has no service: enable one with -compose-profiles");
  throw new Error(
    `no Compose service has a region. To put ${example} under the faults, ${howToPlace(example, "us")}. A region alone, as in -compose-regions us,${example}=eu, is that of all other services`,
  );
}

function portOf(name: string, { labels = {}, ports = [], expose = [] }: ServiceModel): number | undefined {
  const label = labels[SERVICE_LABELS.port];
  if (label === undefined)
    return ports.find((it) => protocolOf(it) === "tcp")?.target ?? (Number.parseInt(expose[0] ?? "", 10) || undefined);
  if (/^[1-9]\d*$/.test(label) && Number(label) <= 65_535) return Number(label);
  throw new Error(`the label ${SERVICE_LABELS.port} of ${name} must be a port, got ${JSON.stringify(label)}`);
}
