import { heapBytes, toJson } from "@steppe/model";
import type {
  AclObjects,
  Deployment,
  Evaluation,
  Event,
  Job,
  Node,
  NodePool,
  ServiceRegistration,
  VariableMetadata,
} from "@steppe/proto";
import type { EntryEvents, HeapGuard } from "@steppe/server";
import type { AllocationView, Changes, CommandName, StateView } from "@steppe/state";
import { CHUNK_LENGTH } from "../http/exchange.ts";
import { fullAllocation, shownAuthMethod, shownEvaluation, shownNode, variableStub } from "../lists/stubs.ts";
import { weakly } from "../weakly.ts";
import { type EventTopicName, eventTypes } from "./event-types.ts";
import { failoverEvents } from "./failover-events.ts";

/** The estimated size of the copy of an allocation that an event keeps, including its ID, times and ports. */
export const ALLOCATION_BYTES = 512;
/** The estimated shallow size of a job or evaluation, with its IDs. Measuring it would slow every job registration. */
const FIELDS_BYTES = 1_500;

/** An object as a log entry left it, and the entry's commands that changed it. */
interface Caused<T> {
  readonly object: T;
  readonly causes: readonly CommandName[];
}

/** An allocation and its node, as they were right after a log entry was applied. */
interface AllocationThen extends Caused<AllocationView> {
  readonly node: Node | undefined;
}

interface VariableThen {
  readonly metadata: VariableMetadata;
  readonly isRemoved: boolean;
}

/**
 * The events of an entry that was just applied; undefined if there are none. Only captures the changed objects: their
 * JSON is built when a subscriber reads it. Allocations are copied, because they alone are mutated in place.
 */
export function deriveEvents(changes: Changes, view: StateView, heap?: HeapGuard): EntryEvents | undefined {
  const failover = failoverEvents(changes);
  const size =
    failover.length +
    changes.jobs.size +
    changes.evaluations.size +
    changes.allocations.size +
    changes.deployments.size +
    changes.nodes.size +
    changes.nodePools.size +
    changes.variables.size +
    changes.acl.length +
    changes.registrations.size +
    changes.removedRegistrations.size;
  if (size === 0) return undefined;
  const caused = <T>(keys: Iterable<string>, find: (key: string) => T | undefined): Caused<T>[] =>
    found(keys, (key) => {
      const object = find(key);
      return object === undefined ? undefined : { object, causes: changes.causesOf(key) };
    });
  const jobs = caused(changes.jobs, (key) => view.jobs.byKey.get(key)?.job ?? changes.removedJobs.get(key));
  const nodes = caused(changes.nodes, (id) => view.nodes.get(id) ?? changes.removedNodes.get(id));
  const allocations = [...changes.allocations].map(
    (it): AllocationThen => ({ object: it.copy(), causes: changes.causesOf(it), node: view.nodes.get(it.NodeID) }),
  );
  const evaluations = caused(changes.evaluations.keys(), (id) => changes.evaluations.get(id));
  const deployments = caused(changes.deployments.keys(), (id) => changes.deployments.get(id));
  const registrations = [...changes.registrations.values()];
  const removedRegistrations = [...changes.removedRegistrations.values()];
  const pools = found(changes.nodePools, (name) => view.nodePools.get(name) ?? changes.removedNodePools.get(name));
  const isRemoved = new Set(changes.removedNodePools.keys());
  const variables = found(changes.variables, (key): VariableThen | undefined => {
    const variable = view.variables.byKey.get(key) ?? changes.removedVariables.get(key);
    return variable && { metadata: variableStub(variable), isRemoved: !view.variables.byKey.has(key) };
  });
  return laterEvents(changes.index, heap, {
    jobs,
    purged: new Set(changes.removedJobs.values()),
    evaluations,
    allocations,
    deployments,
    nodes,
    removedNodes: new Set(changes.removedNodes.values()),
    pools,
    isRemoved,
    registrations,
    removedRegistrations,
    variables,
    acl: changes.acl,
    failover,
  });
}

interface Changed {
  readonly jobs: readonly Caused<Job>[];
  readonly purged: ReadonlySet<Job>;
  readonly evaluations: readonly Caused<Evaluation>[];
  readonly allocations: readonly AllocationThen[];
  readonly deployments: readonly Caused<Deployment>[];
  readonly nodes: readonly Caused<Node>[];
  readonly removedNodes: ReadonlySet<Node>;
  readonly pools: readonly NodePool[];
  /** Names of the deleted node pools. */
  readonly isRemoved: ReadonlySet<string>;
  readonly registrations: readonly ServiceRegistration[];
  readonly removedRegistrations: readonly ServiceRegistration[];
  readonly variables: readonly VariableThen[];
  readonly acl: Changes["acl"];
  readonly failover: readonly Event[];
}

/** A separate function, so that the buffered closure does not retain the other variables of `deriveEvents`. */
function laterEvents(index: number, heap: HeapGuard | undefined, changed: Changed): EntryEvents {
  // Subscribers that keep up share the JSON. It is held weakly, so it does not count towards the buffer's limit.
  return {
    index,
    bytes: bytesOf(index, changed),
    events: weakly(() => gathered(eventsOf(index, changed), heap)),
  };
}

/** One entry can place or delete a large part of the state. */
function gathered(events: Iterable<Event>, heap: HeapGuard | undefined): Event[] {
  const all: Event[] = [];
  let length = 0;
  for (const event of events) {
    all.push(event);
    length += event.Payload.length;
    if (length > CHUNK_LENGTH) heap?.check("events");
  }
  return all;
}

/**
 * Estimates the size of the objects that the entry wrote or removed. Objects that are only referenced, such as an
 * allocation's job and node, are not counted: the state holds them anyway until a later entry replaces or removes them,
 * and the event buffer drops this entry before that later entry.
 */
function bytesOf(index: number, { jobs, purged, allocations, evaluations, ...rest }: Changed): number {
  // Measure only registered and purged jobs in full. A status change makes just a shallow copy of a job.
  const written = jobs.filter(({ object: job }) => job.JobModifyIndex === index || purged.has(job));
  let bytes = FIELDS_BYTES * (jobs.length - written.length + evaluations.length);
  for (const { object: it } of evaluations) {
    const { JobID, StatusDescription, FailedTGAllocs, ClassEligibility, QueuedAllocations, PlanAnnotations } = it;
    bytes += heapBytes([
      JobID,
      StatusDescription,
      FailedTGAllocs,
      ClassEligibility,
      QueuedAllocations,
      PlanAnnotations,
    ]);
  }
  // The allocations of one plan, or of one status report from a node, mostly share these objects, so count each only
  // once.
  const parts = new Set<unknown>();
  for (const { object: it } of allocations) {
    parts.add(it.TaskForms).add(it.Metrics).add(it.Services).add(it.FailingChecks).add(it.ClientDescription);
  }
  return bytes + heapBytes([written, parts, rest]) + ALLOCATION_BYTES * allocations.length;
}

function* eventsOf(index: number, changed: Changed): Generator<Event> {
  for (const { object: job, causes } of changed.jobs) {
    const isPurged = changed.purged.has(job);
    for (const type of eventTypes("Job", causes, isPurged || job.Stop)) yield jobEvent(index, type, job, isPurged);
  }
  for (const { object, causes } of changed.evaluations)
    for (const type of eventTypes("Evaluation", causes)) yield evaluationEvent(index, type, object);
  for (const it of changed.allocations)
    for (const type of eventTypes("Allocation", it.causes)) yield allocationEvent(index, type, it);
  for (const { object, causes } of changed.deployments)
    for (const type of eventTypes("Deployment", causes)) yield deploymentEvent(index, type, object);
  for (const { object, causes } of changed.nodes)
    for (const type of eventTypes("Node", causes, changed.removedNodes.has(object)))
      yield nodeEvent(index, type, object);
  for (const it of changed.pools)
    yield nodePoolEvent(index, changed.isRemoved.has(it.Name) ? "NodePoolDeleted" : "NodePoolUpserted", it);
  for (const it of changed.registrations) yield serviceEvent(index, "ServiceRegistration", it);
  for (const it of changed.removedRegistrations) yield serviceEvent(index, "ServiceDeregistration", it);
  for (const it of changed.variables) yield variableEvent(index, it);
  for (const it of changed.acl) yield* aclEvents(index, it.isRemoved ? "Deleted" : "Upserted", it.objects);
  yield* changed.failover;
}

function found<T>(ids: Iterable<string>, find: (id: string) => T | undefined): T[] {
  return [...ids].map(find).filter((it) => it !== undefined);
}

function event(
  index: number,
  Topic: EventTopicName | "NodePool" | "Service" | "Variable" | `ACL${string}`,
  Type: string,
  fields: Omit<Event, "Topic" | "Type" | "Index">,
): Event {
  return { Topic, Type, Index: index, ...fields };
}

function jobEvent(index: number, type: string, job: Job, isPurged: boolean): Event {
  const shown = { ...job, ConsulToken: "", VaultToken: "", NomadTokenID: job.SubmittedBy || job.NomadTokenID };
  return event(index, "Job", type, {
    Key: job.ID,
    Namespace: job.Namespace,
    FilterKeys: [],
    Payload: `{"Job":${toJson("Job", shown)}${isPurged ? ',"Deleted":true' : ""}}`,
  });
}

function evaluationEvent(index: number, type: string, evaluation: Evaluation): Event {
  return event(index, "Evaluation", type, {
    Key: evaluation.ID,
    Namespace: evaluation.Namespace,
    FilterKeys: [evaluation.JobID, evaluation.DeploymentID],
    Payload: `{"Evaluation":${toJson("Evaluation", shownEvaluation(evaluation))}}`,
  });
}

/** Omits the allocation's job, which would be most of the payload. */
function allocationEvent(index: number, type: string, { object: allocation, node }: AllocationThen): Event {
  const full = fullAllocation({ nodes: { get: () => node } }, allocation);
  return event(index, "Allocation", type, {
    Key: allocation.ID,
    Namespace: allocation.Namespace,
    FilterKeys: [allocation.JobID, allocation.DeploymentID],
    Payload: `{"Allocation":${toJson("Allocation", { ...full, Job: undefined })}}`,
  });
}

function deploymentEvent(index: number, type: string, deployment: Deployment): Event {
  return event(index, "Deployment", type, {
    Key: deployment.ID,
    Namespace: deployment.Namespace,
    FilterKeys: [deployment.JobID],
    Payload: `{"Deployment":${toJson("Deployment", deployment)}}`,
  });
}

function nodeEvent(index: number, type: string, node: Node): Event {
  const Payload = `{"Node":${toJson("Node", shownNode(node))}}`;
  return event(index, "Node", type, { Key: node.ID, Namespace: "", FilterKeys: [], Payload });
}

function nodePoolEvent(index: number, type: string, pool: NodePool): Event {
  const Payload = `{"NodePool":${toJson("NodePool", pool)}}`;
  return event(index, "NodePool", type, { Key: pool.Name, Namespace: "", FilterKeys: [], Payload });
}

function serviceEvent(index: number, type: string, registration: ServiceRegistration): Event {
  return event(index, "Service", type, {
    Key: registration.ID,
    Namespace: registration.Namespace,
    FilterKeys: [registration.JobID, registration.ServiceName],
    Payload: `{"Service":${toJson("ServiceRegistration", registration)}}`,
  });
}

function variableEvent(index: number, { metadata, isRemoved }: VariableThen): Event {
  // Match Nomad's fields: only a replicated variable shows `Regions`.
  const json = toJson("VariableMetadata", metadata).replace(',"Regions":null', "");
  return event(index, "Variable", "VariableUpdated", {
    Key: metadata.Path,
    Namespace: metadata.Namespace,
    FilterKeys: [],
    Payload: `{"Metadata":${json},"Deleted":${isRemoved}}`,
  });
}

/** The payloads omit all secrets. */
function aclEvents(index: number, what: "Upserted" | "Deleted", objects: AclObjects): Event[] {
  const one = (topic: `ACL${string}`, Key: string, json: string, ...FilterKeys: string[]) => {
    const Payload = `{"${topic === "ACLAuthMethod" ? "AuthMethod" : topic}":${json}}`;
    return event(index, topic, `${topic}${what}`, { Key, Namespace: "", FilterKeys, Payload });
  };
  return [
    ...objects.Policies.map((it) => one("ACLPolicy", it.Name, toJson("AclPolicy", it))),
    ...objects.Tokens.map((it) => one("ACLToken", it.AccessorID, toJson("AclToken", { ...it, SecretID: "" }))),
    ...objects.Roles.map((it) => one("ACLRole", it.ID, toJson("AclRole", it), it.Name)),
    ...objects.AuthMethods.map((it) => one("ACLAuthMethod", it.Name, toJson("AclAuthMethod", shownAuthMethod(it)))),
    ...objects.BindingRules.map((it) => one("ACLBindingRule", it.ID, toJson("AclBindingRule", it), it.AuthMethod)),
  ];
}
