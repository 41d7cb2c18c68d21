// What is compared of a generated job.
import type { Json } from "../../support/api.ts";
import type { Session } from "../session.ts";
import { orderOf } from "./order.ts";
import type { JobPlan, TaskPlan } from "./plan.ts";
import type { Records } from "./records.ts";

const CAUSES = ["Sibling Task Failed", "Leader Task Dead", "Main Tasks Dead"];

/** Call this as soon as the deployment ends: Nomad collects a successful deployment soon after its allocations end. */
export function observeDeployment(s: Session, { JobVersion, Status, StatusDescription, TaskGroups }: Json): void {
  const { DesiredTotal, DesiredCanaries, Promoted, PlacedAllocs, HealthyAllocs } = Object.values<Json>(TaskGroups)[0];
  const counts = { DesiredTotal, DesiredCanaries, Promoted, PlacedAllocs, HealthyAllocs };
  s.observe(`deployment of version ${JobVersion}`, { Status, StatusDescription, ...counts });
}

export function observeOutcome(
  s: Session,
  label: string,
  { Version, Stable }: Json,
  allocations: readonly Json[],
): void {
  s.observe(`${label}/job`, { Version, Stable });
  for (const it of allocations) {
    const { JobVersion, DesiredStatus, ClientStatus, RescheduleTracker } = it;
    const reschedules = RescheduleTracker?.Events?.length ?? 0;
    s.observe(`${label}/${nameOf(it, allocations)}`, { JobVersion, DesiredStatus, ClientStatus, reschedules });
  }
}

export async function observeServices(s: Session, label: string, allocations: readonly Json[]): Promise<void> {
  for (const { ServiceName } of (await s.api("GET", "/v1/services"))[0]?.Services ?? []) {
    for (const { AllocID, Tags, Port } of await s.api("GET", `/v1/service/${ServiceName}`)) {
      const allocation = await s.api("GET", `/v1/allocation/${AllocID}`);
      const seen = { Tags: Tags.map(masking(allocation)), Port: masking(allocation)(`${Port}`) };
      s.observe(`${label}/${nameOf(allocation, allocations)}/service ${ServiceName}`, seen);
    }
  }
}

/** `all`: ended allocations, read whole. */
export function observeTasks(s: Session, all: readonly Records[], allocations: readonly Json[], job: JobPlan): void {
  // The nearest allocation of the chain that has run.
  const previousOf = ({ PreviousAllocation: id }: Json): Records | undefined => {
    const previous = allocations.find(({ ID }) => ID === id);
    return previous && (all.find((it) => it.allocation === previous) ?? previousOf(previous));
  };
  // A deadline decides when a stuck allocation is stopped, however far its tasks have come.
  for (const records of all.filter(({ release }) => release.ending !== "stuck")) {
    const { allocation, release } = records;
    const name = nameOf(allocation, allocations);
    const previous = previousOf(allocation);
    s.observe(`${name}/ended`, { release: release.name, status: allocation.ClientStatus });
    s.observe(`${name}/order`, orderOf(records, previous?.release.ending === "stuck" ? undefined : previous, job));
    for (const task of release.tasks)
      s.observe(`${name}/${task.name}`, { ...lifeOf(records, task), ...valuesOf(records, task) });
  }
}

function lifeOf(records: Records, task: TaskPlan): object {
  const { Failed, Restarts, Events } = records.state(task);
  // During a stop, it is a race whether Nomad also reports one task's end as the cause of another's.
  const causes =
    records.release.ending === "stopped" ? [] : CAUSES.filter((type) => Events.some((it: Json) => it.Type === type));
  return {
    Failed,
    Restarts,
    causes: causes.join(),
    log: records
      .log(task)
      .map(({ text }) => text)
      .join(", "),
  };
}

function valuesOf(records: Records, task: TaskPlan): object {
  const read = (kind: "args" | "env" | "rendered" | "payload" | "disk") =>
    masking(records.allocation)(records.read(task, kind) ?? "<none>");
  const env = comparedVariables(read("env"));
  const files = { rendered: read("rendered").split("\n"), payload: read("payload"), disk: read("disk") };
  return { args: read("args").split("\0"), env, ...files };
}

/** Without the agent's own variables, and without the differences that differences.ts lists. */
function comparedVariables(environ: string): Record<string, string> {
  const found = environ.matchAll(/(?<=^|\0)((?:NOMAD_|APP)[^=]*)=([^\0]*)/g);
  const all = [...found].map(([, name = "", value = ""]) => [name, value] as const);
  const aliases = all.filter(([name]) => /^NOMAD_.*\W/.test(name)).map(([name]) => name.replace(/\W/g, "_"));
  const listed = ["NOMAD_PARENT_CGROUP", "NOMAD_CPU_CORES", ...aliases];
  return Object.fromEntries(all.filter(([name]) => !listed.includes(name)));
}

/** Replaces what was chosen at random for the allocation. */
function masking({ ID, NodeName, AllocatedResources }: Json): (text: string) => string {
  const ports: Json[] = AllocatedResources.Shared.Ports ?? [];
  const masks = new Map<string, string>(ports.map(({ Label, Value }) => [`${Value}`, `<port ${Label}>`]));
  masks.set(ID.slice(0, 8), "<short id>");
  return (text) =>
    text
      .replaceAll(ID, "<own id>")
      .replaceAll(`/${NodeName}/`, "/<node>/")
      .replace(/\w+/g, (word) => masks.get(word) ?? word);
}

/** Such as "allocation 0.1": the second one with the index 0. */
function nameOf({ Name, CreateIndex }: Json, all: readonly Json[]): string {
  const earlier = all.filter((it) => it.Name === Name && it.CreateIndex < CreateIndex).length;
  return `allocation ${/(\d+)\]$/.exec(Name)?.[1]}.${earlier}`;
}
