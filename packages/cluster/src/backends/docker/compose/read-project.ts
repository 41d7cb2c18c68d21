// Has Compose read the user's files, and places each service.

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { own } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import {
  type ComposeOptions,
  type ComposeService,
  howToPlace,
  serviceMachine,
} from "../../../faults/compose-services.ts";
import { DEFAULT_REGIONS } from "../../../topology/options.ts";
import { JOINED_LABELS } from "../emulator/protocol.ts";
import { compose, warningIn } from "./command.ts";
import { findLimits } from "./limits.ts";
import { fixedPort, isTcp, type Model, SERVICE_LABELS, type ServiceModel, sharedService } from "./model.ts";

export interface ComposeProject {
  readonly model: Model;
  /** Where Compose finds `.env`. */
  readonly directory: string;
  readonly services: readonly ComposeService[];
  /** What a cluster has unless its regions are given: the usual three, or else those of the services. */
  readonly regions: readonly string[];
  readonly warnings: readonly string[];
}

/** Absolute. Undefined without Compose. */
export function composeFiles({ compose: given = [] }: ComposeOptions): string[] | undefined {
  const files = typeof given === "string" ? [given] : given;
  if (!Array.isArray(files) || files.some((it) => typeof it !== "string" || it === ""))
    throw new Error("compose must be the path of a Compose file, or a list of them");
  return files.length === 0 ? undefined : files.map((it) => resolve(it));
}

/** Undefined without Compose. Rejects with every reason why the project cannot run under the faults. */
export async function readCompose(options: ComposeOptions): Promise<ComposeProject | undefined> {
  const { composeRegions = {}, composeProfiles = [] } = options;
  const files = composeFiles(options);
  if (files === undefined) {
    if (Object.keys(composeRegions).length + composeProfiles.length === 0) return undefined;
    throw new Error("the regions and profiles of Compose services require a Compose file: add -compose");
  }
  const { directory, flags } = locate(files);
  const warnings: string[] = [];
  const onLine = (line: string): void => {
    const warning = warningIn(line);
    if (warning !== undefined && !/is obsolete/.test(warning)) warnings.push(`Compose: ${warning}`);
  };
  const args = [...flags, ...composeProfiles.map((it) => `--profile=${it}`), "config", "--format=json"];
  const model: Model = { services: {}, ...JSON.parse(await compose(args, { cwd: directory, onLine })) };
  const services = placeServices(model, composeRegions);
  const limits = findLimits(model, services);
  if (limits.refusals.length > 0)
    throw new Error([`${files.join(", ")} cannot run under Steppe's faults:`, ...limits.refusals].join("\n  "));
  const named = [...new Set(services.flatMap(({ region }) => region ?? []))];
  const regions = named.every((it) => DEFAULT_REGIONS.includes(it)) ? DEFAULT_REGIONS : named;
  return { model, directory, services, regions, warnings: [...new Set([...warnings, ...limits.warnings])] };
}

/** Throws unless the cluster has the region of each service, and no service has the name of one of its own. */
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

/** A lone file of the usual name brings its override, as it does for `docker compose up`. */
function locate(files: readonly string[]): { directory: string; flags: string[] } {
  const missing = files.find((it) => !existsSync(it));
  if (missing !== undefined) throw new Error(`cannot read ${missing}: no such file`);
  const [first = ""] = files;
  if (files.length === 1 && statSync(first).isDirectory()) return { directory: first, flags: [] };
  const directory = dirname(first);
  const stem = files.length === 1 ? /^((docker-)?compose)\.ya?ml$/.exec(basename(first))?.[1] : undefined;
  const overrides = stem === undefined ? [] : ["yaml", "yml"].map((it) => join(directory, `${stem}.override.${it}`));
  return { directory, flags: [...files, ...overrides.filter(existsSync).slice(0, 1)].map((it) => `--file=${it}`) };
}

export function placeServices({ services }: Model, given: Readonly<Record<string, string>>): ComposeService[] {
  const all = new Map(Object.entries(services));
  const names = [...all.keys()];
  const regions = new Map(Object.entries(given));
  for (const [name, region] of regions) {
    if (typeof region !== "string") throw new Error(`the region of the service ${name} must be a string`);
    if (!all.has(name))
      throw new Error(`unknown service ${name}: expected one of ${names.join(", ")}${didYouMean(name, names)}`);
  }
  const ownRegion = (name: string) => regions.get(name) ?? all.get(name)?.labels?.[JOINED_LABELS.region];
  const placed = [...all].map(([name, service]): ComposeService => {
    const owner = sharedService(service.network_mode) ?? name;
    const region = (ownRegion(name) ?? ownRegion(owner)) || undefined;
    return {
      name,
      region,
      machine: region && serviceMachine(region, owner),
      instanceOf: service.labels?.[SERVICE_LABELS.instanceOf] || undefined,
      replicas: service.deploy?.replicas ?? service.scale ?? 1,
      completes: [...all.values()].some(
        (it) => own(it.depends_on, name)?.condition === "service_completed_successfully",
      ),
      port: portOf(name, service),
      published: (service.ports ?? []).filter(isTcp).flatMap((port) => {
        const wanted = fixedPort(port);
        return wanted === undefined ? [] : { wanted, actual: wanted };
      }),
    };
  });
  if (placed.some(({ region }) => region !== undefined)) return placed;
  const [example] = names;
  if (example === undefined) throw new Error("the Compose project has no service: enable one with -compose-profiles");
  throw new Error(`no Compose service has a region. To put ${example} under the faults, ${howToPlace(example, "us")}`);
}

function portOf(name: string, { labels = {}, ports = [], expose = [] }: ServiceModel): number | undefined {
  const label = labels[SERVICE_LABELS.port];
  if (label === undefined) return ports.find(isTcp)?.target ?? (Number.parseInt(expose[0] ?? "", 10) || undefined);
  if (/^[1-9]\d*$/.test(label) && Number(label) <= 65_535) return Number(label);
  throw new Error(`the label ${SERVICE_LABELS.port} of ${name} must be a port, got ${JSON.stringify(label)}`);
}
