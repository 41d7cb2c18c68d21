// The differences from Compose that a run may have, each only if one of the run's warnings or options, or the manual, states it.
import { dirname } from "node:path";
import type { Difference } from "./facts.ts";
import { isInSubnet } from "./observe-network.ts";
import { type Config, isAtOrBelow, type Trial } from "./project.ts";

export interface Run {
  readonly config: Config;
  readonly trial: Trial;
  readonly warnings: readonly string[];
  /** What `composeMounts` asks for, by path on the host. The user's own choice needs no warning. */
  readonly chosen: ReadonlyMap<string, string>;
}

const EMPTY_MD5 = "d41d8cd98f00b204e9800998ecf8427e";

const EXCUSES: readonly ((difference: Difference, run: Run) => boolean)[] = [
  function movedPort({ key, topic, expected, actual }, { trial, warnings }) {
    if (topic !== "publishes" || !trial.isBeside) return false;
    const start = key.endsWith("/udp") ? "UDP port" : "Port";
    const moved = expected?.value.replace(/(?<=:)\d+(?= to)/g, (port) => {
      const stated = `${start} ${port} is in use, so the Compose service ${expected.service} has `;
      return warnings.find((it) => it.startsWith(stated))?.match(/(\d+) instead/)?.[1] ?? port;
    });
    const sorted = (routes = "") => String(routes.split(", ").sort());
    return sorted(moved) === sorted(actual?.value);
  },

  function movedSubnet({ topic, expected, actual }, run) {
    return topic === "address" && actual !== undefined && movedSubnets(run).includes(expected?.subnet ?? "");
  },

  /** `extra_hosts` still has the old address. */
  function addressInMovedSubnet({ topic, actual }, run) {
    return topic === "libc" && movedSubnets(run).some((subnet) => isInSubnet(actual?.value ?? "", subnet));
  },

  function linkAliasWithNetwork({ key, topic }, { config, warnings }) {
    const [, service = "", replica, alias] = /^(\S+)-(\d+) \S+ ([^.\s]+)\./.exec(key) ?? [];
    // A container that shares another container's network also has that container's links.
    const owner = config.services[service]?.network_mode?.replace("service:", "");
    const [viewer, number] = owner === undefined ? [service, replica] : [owner, 1];
    const aliases = (config.services[viewer]?.links ?? []).flatMap((link) => {
      const [target, name = target] = link.split(":");
      return [name, `${config.name}-${target}-${number}`];
    });
    const isStated = warnings.some((it) => it.includes(`service ${viewer} has links`));
    return ["dns", "libc"].includes(topic) && aliases.includes(alias) && isStated;
  },

  function emptyExternalVolume({ topic, expected, actual }, { warnings }) {
    const stated = `empty volume in place of your external volume ${expected?.externalVolume}.`;
    return ["file", "content"].includes(topic) && actual === undefined && warnings.some((it) => it.includes(stated));
  },

  /** An emptied mount keeps its owner and mode. A read-only mount of its parent still shows the host's files. */
  function emptyByChoice({ topic, expected, actual }, { chosen }) {
    const { hostPath = "/", readOnlySource = hostPath } = expected ?? {};
    const isEmptied = ancestry(readOnlySource).some((path) => chosen.get(path) === "empty");
    const isGone = ["file", "content"].includes(topic) && actual === undefined;
    return isEmptied && (isGone || (topic === "content" && actual?.value === EMPTY_MD5));
  },

  /** Neither the host nor a read-only mount above a private copy sees what is written to the copy. */
  function privateCopy({ key, topic, expected, actual }, { warnings, chosen }) {
    const { hostPath, readOnlySource } = expected ?? {};
    if (topic !== "sees" || actual !== undefined || hostPath === undefined) return false;
    const [named] = ancestry(hostPath).filter((path) => chosen.has(path));
    if (chosen.get(named ?? "") === "shared") return false;
    if (key.startsWith("host ")) return true;
    if (readOnlySource === undefined) return false;
    const below = ancestry(hostPath).filter((path) => !isAtOrBelow(readOnlySource, path));
    return below.some((path) => warnings.some((it) => names(it, path) && names(it, readOnlySource)));
  },
];

export function isStated(difference: Difference, run: Run): boolean {
  return EXCUSES.some((excuse) => excuse(difference, run));
}

/** The subnets that a warning reports as moved. A move is excused only while the original project is running. */
function movedSubnets({ config, trial, warnings }: Run): string[] {
  return Object.values(config.networks ?? {})
    .flatMap(({ ipam }) => ipam?.config?.flatMap(({ subnet }) => (subnet?.includes(".") ? subnet : [])) ?? [])
    .filter((subnet) => trial.isBeside && warnings.some((it) => it.includes(subnet) && it.includes("instead")));
}

/** Whether the text has the whole path, and not only the start of a longer one. */
function names(text: string, path: string): boolean {
  return text
    .split(path)
    .slice(1)
    .some((rest) => /^[.,:;)]?( |$)/.test(rest));
}

function ancestry(path: string): string[] {
  return path === "/" ? [] : [path, ...ancestry(dirname(path))];
}
