// Notes on the probes that never failed, and that no step acted on directly. Such a pass shows less than it seems to.
//
// A note says what the probe has shown, and never that it could not have failed: any service may depend on another one,
// and even a TCP probe fails if its service exits for lack of a database. A step spares a probe if
//
// 1. it acts on links, and one end of the probe's connection is outside all network faults; or
// 2. the probe only opens a TCP connection, and no container of its Compose service went down.
//
// Steppe cannot see what the user's own code does, as a probe or as a step.
import { type ComposeService, isFault, isLocalHost, OPERATIONS } from "@steppe/cluster";
import type { PlannedStep } from "../scenario/steps.ts";
import type { ContainerTimeline } from "../schema/result.ts";
import { composeServicesNamed, serviceNameIn } from "../target/compose.ts";
import type { ChaosTarget } from "../target/target.ts";
import type { PlannedProbe } from "../workloads/probe-kind.ts";
import { kindOf } from "../workloads/probe-kinds.ts";
import type { RunContext } from "./context.ts";

/** `steps` has only the steps that were applied. */
export function notesOnSparedProbes(
  { target, regions, probers }: RunContext,
  steps: readonly PlannedStep[],
  containers: readonly ContainerTimeline[] = [],
): string[] {
  const timed = steps.filter(({ atMs }) => atMs !== Infinity);
  const kinds = timed.flatMap((it) => it.do?.kind ?? []);
  if (kinds.length < timed.length || !kinds.some(isFault)) return [];
  const isOnPackets = kinds.some((it) => OPERATIONS[it].needsNetwork);
  // A run with only `cut` and `slow` gets its advice from `notesOnKinds`.
  const isOnlyOnLinks = isOnPackets && kinds.every((it) => ["links", "faults"].includes(OPERATIONS[it].scope));
  return probers.flatMap(({ probe, history }) => {
    if (kindOf(probe).runsUserCode || history.some(({ outcome }) => outcome !== "ok")) return [];
    const { name, services, isByName } = subjectOf(target, probe);
    const hasNoRegion = services.length > 0 && services.every(({ region }) => region === undefined);
    const isTcp = probe.protocol === "tcp" || /^tcp:/i.test(probe.url ?? "");
    const own = containers.filter(({ service }) => services.some((it) => it.name === service));
    const isSpared = isOnlyOnLinks
      ? probe.from === undefined || hasNoRegion
      : isTcp && probe.from === undefined && own.length > 0 && own.every(keptRunning);
    if (!isSpared) return [];

    const other = regions.find((it) => services.every(({ region }) => region !== it)) ?? regions[0];
    const place = `${isByName ? "" : "name the service in place of this machine and "}set \`-probe-from ${other}\` (or the probe's \`from\`)`;
    const reasons = [
      isOnPackets && (hasNoRegion ? `${name} has no region` : "it connects from outside all network faults"),
      !isOnlyOnLinks && `no fault stopped ${name}`,
    ];
    const remedy = hasNoRegion
      ? `give ${name} a region`
      : isOnPackets
        ? place
        : `add \`crash ${name}\`, send it a request`;
    const shown = isTcp ? "kept accepting connections" : "kept responding, not that other regions could reach it";
    return `No fault acted directly on the probe ${probe.name}: ${reasons.filter(Boolean).join(", and ")}. It shows only that ${name} ${shown}. To test more, ${remedy}, or probe a service that depends on ${name}.`;
  });
}

function keptRunning({ samples }: ContainerTimeline): boolean {
  return samples.every(({ state }) => state !== "down" && state !== "unknown");
}

/** What a probe connects to. `isByName` is false for a loopback address, which a probe with `from` could not use. */
function subjectOf(
  target: ChaosTarget,
  { service, url = "" }: PlannedProbe,
): { readonly name: string; readonly services: readonly ComposeService[]; readonly isByName: boolean } {
  const { hostname, port } = service === undefined ? new URL(url) : { hostname: serviceNameIn(service), port: "" };
  if (!isLocalHost(hostname))
    return { name: hostname, services: composeServicesNamed(target, hostname), isByName: true };
  const number = Number(port || (/^https/i.test(url) ? 443 : 80));
  const services =
    target.composeServices?.filter(({ published }) => published.some((it) => it.wanted === number)) ?? [];
  return { name: services[0]?.name ?? `port ${number}`, services, isByName: false };
}
