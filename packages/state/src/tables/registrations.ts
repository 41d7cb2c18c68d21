// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how the API writes a reference
// Derives an allocation's service registrations (provider `nomad`) from its status, node and job, so that no node agent
// can forget to deregister one. A node reports only the strings and addresses that it alone can resolve. For older
// agents, references are interpolated here as far as the state allows.
import {
  checkedService,
  type GivenPort,
  givenPorts,
  groupEnd,
  isShuttingDown,
  own,
  resolveTarget,
} from "@steppe/model";
import { type Node, type ResolvedService, type Service, ServiceRegistration, type TaskGroup } from "@steppe/proto";
import type { AllocationView, StateView } from "../view.ts";
import { groupOf } from "./allocations.ts";

/** Whether the group declares a `nomad` service. Few groups do, and the others skip all work on registrations. */
export function offersServices({ Services, Tasks }: TaskGroup): boolean {
  if (Services.some(isNomadService)) return true;
  for (const task of Tasks) if (task.Services.some(isNomadService)) return true;
  return false;
}

const isNomadService = ({ Provider }: Service): boolean => Provider === "nomad";

/** The allocation's current registrations, by ID: group services while it runs, task services while their task runs. */
export function servicesOf(
  allocation: AllocationView,
  node: Node | undefined,
  where: (task: string, service: Service) => boolean = () => true,
): Map<string, ServiceRegistration> {
  const found = new Map<string, ServiceRegistration>();
  const group = groupOf(allocation.Job, allocation.TaskGroup);
  if (group === undefined || !offersServices(group)) return found;
  if (allocation.DesiredStatus !== "run" || allocation.ClientStatus !== "running" || node === undefined) return found;
  const ports = portsByTask(givenPorts(group, allocation.Claims));
  const add = (service: Service, owner: string, task: string, key: string) => {
    if (!isNomadService(service)) return;
    // A task's own ports take precedence over those of the group's network.
    const port = ports.get(task)?.get(service.PortLabel) ?? ports.get("")?.get(service.PortLabel);
    const resolved = allocation.Services.find(({ Key }) => Key === key);
    const made = registrationOf(service, owner, { allocation, node, port }, resolved);
    found.set(made.ID, made);
  };
  for (const service of group.Services) {
    if (where("", service)) add(service, `group-${group.Name}`, service.TaskName, checkedService("", service));
  }
  for (const task of group.Tasks) {
    if (task.Services.length === 0 || own(allocation.TaskStates, task.Name)?.State !== "running") continue;
    for (const service of task.Services) {
      if (where(task.Name, service)) add(service, task.Name, task.Name, checkedService(task.Name, service));
    }
  }
  return found;
}

/** Whether one task's end makes the node stop the other tasks. Their shutdown delays should pass without traffic. */
export function isWindingDown({ Job, TaskGroup, TaskStates }: AllocationView): boolean {
  const tasks = groupOf(Job, TaskGroup)?.Tasks ?? [];
  return groupEnd(tasks.map((task) => ({ task, state: own(TaskStates, task.Name) }))) !== undefined;
}

/** The registrations among `servicesOf` whose task is shutting down. */
export function shuttingDownServicesOf(
  allocation: AllocationView,
  node: Node | undefined,
): ReadonlyMap<string, ServiceRegistration> {
  return servicesOf(allocation, node, (task) => task !== "" && isShuttingDown(own(allocation.TaskStates, task)));
}

export const NO_SERVICES: ReadonlyMap<string, ServiceRegistration> = new Map();

/** The allocation's registrations that have a check which is failing or has not passed yet. */
export function failingServicesOf(
  { nodes }: Pick<StateView, "nodes">,
  allocation: AllocationView | undefined,
): ReadonlyMap<string, ServiceRegistration> {
  const failing = allocation?.FailingChecks?.Services;
  if (allocation === undefined || failing === undefined) return NO_SERVICES;
  return servicesOf(allocation, nodes.get(allocation.NodeID), (task, it) => failing.includes(checkedService(task, it)));
}

/** Indexes ports by task ("" for the group's network), then by label. The first port with a label wins. */
function portsByTask(ports: readonly GivenPort[]): Map<string, Map<string, GivenPort>> {
  const byTask = Map.groupBy(ports.toReversed(), ({ task }) => task);
  return new Map([...byTask].map(([task, own]) => [task, new Map(own.map((it) => [it.label, it]))]));
}

interface Place {
  readonly allocation: AllocationView;
  readonly node: Node;
  /** The port named by the service's `PortLabel`. */
  readonly port: GivenPort | undefined;
}

function registrationOf(given: Service, owner: string, place: Place, resolved?: ResolvedService): ServiceRegistration {
  const { allocation, node } = place;
  const service = { ...given, ...resolved };
  const fill = (text: string) => (resolved === undefined ? interpolate(text, place) : text);
  const name = fill(service.Name);
  const tags = allocation.isCanary && service.CanaryTags.length > 0 ? service.CanaryTags : service.Tags;
  return {
    ...ServiceRegistration.create(),
    ID: `_nomad-task-${allocation.ID}-${owner}-${name}-${service.PortLabel}`,
    ServiceName: name,
    Namespace: allocation.Namespace,
    NodeID: node.ID,
    Datacenter: node.Datacenter,
    JobID: allocation.JobID,
    AllocID: allocation.ID,
    Tags: tags.map(fill),
    ...addressOf(service, place, fill),
    ...(resolved?.Port && { Port: resolved.Port }),
  };
}

function addressOf(
  { PortLabel, AddressMode, Address }: Service,
  { allocation, node, port }: Place,
  fill: (text: string) => string,
): { Address: string; Port: number } {
  const inside = AddressMode === "alloc" || AddressMode === "alloc_ipv6";
  const network = allocation.NetworkStatus;
  const own = AddressMode === "alloc_ipv6" ? network?.AddressIPv6 : network?.Address;
  const number = /^\d+$/.test(PortLabel) ? Number(PortLabel) : 0;
  return {
    Address: Address !== "" ? fill(Address) : (inside && own) || port?.hostIp || nodeAddress(node),
    Port: port === undefined ? number : inside && port.to > 0 ? port.to : port.value,
  };
}

function nodeAddress({ Attributes, HTTPAddr }: Node): string {
  return Attributes["unique.network.ip-address"] ?? HTTPAddr.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
}

/** Interpolates `${...}` references. Unknown references are left as they are. */
function interpolate(text: string, place: Place): string {
  if (!text.includes("${")) return text;
  // Search only up to the last `}`. After it, the regex would scan from each `${` to the end, in quadratic time.
  const end = text.lastIndexOf("}") + 1;
  const fill = (whole: string, name: string) => variableOf(name, place) ?? whole;
  return text.slice(0, end).replace(/\$\{([^}]+)\}/g, fill) + text.slice(end);
}

function variableOf(name: string, { allocation, node }: Place): string | undefined {
  const { Job } = allocation;
  switch (name) {
    case "NOMAD_ALLOC_ID":
      return allocation.ID;
    case "NOMAD_SHORT_ALLOC_ID":
      return allocation.ID.slice(0, 8);
    case "NOMAD_ALLOC_NAME":
      return allocation.Name;
    case "NOMAD_ALLOC_INDEX":
      return String(allocation.NameIndex);
    case "NOMAD_GROUP_NAME":
      return allocation.TaskGroup;
    case "NOMAD_JOB_ID":
      return Job.ID;
    case "NOMAD_JOB_NAME":
      return Job.Name;
    case "NOMAD_NAMESPACE":
      return Job.Namespace;
    case "NOMAD_REGION":
      return Job.Region;
    case "NOMAD_DC":
      return node.Datacenter;
  }
  const meta = /^NOMAD_META_(.+)$/.exec(name)?.[1];
  if (meta !== undefined) return own(Job.Meta, meta);
  return resolveTarget(`\${${name}}`, node);
}
