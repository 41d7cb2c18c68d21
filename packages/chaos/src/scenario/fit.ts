// Checks a plan against a cluster, before anything is done to it.

import { dataTypeOf } from "@steppe/checkers";
import {
  checkServices,
  driversOf,
  missingDisks,
  NEEDS_DOCKER_JOBS,
  OPERATIONS,
  type Operation,
  type ProcessState,
  processesTargeted,
  regionsOf,
  rejectOutsider,
  serviceNames,
  servicesNamed,
  splitByState,
} from "@steppe/cluster";
import { inContext, requireKnown } from "../errors.ts";
import { CONTAINER_DRIVERS, mayDeclare, servicesOf } from "../schema/job.ts";
import type { ClusterShape, Located, Probe, Workload } from "../schema/scenario.ts";
import { endsOf, parseSelector, selectorsOf, withEnds } from "../schema/selector.ts";
import { containerNamed, serviceNameIn } from "../target/compose.ts";
import { expectedLayout, type Layout, regionNames } from "../target/target.ts";
import { FIELDS } from "./fields.ts";
import { operationsUsedBy, randomSteps } from "./generate.ts";
import type { Plan } from "./plan.ts";
import { nameOf, type PlannedStep, timelineOf } from "./steps.ts";

/** The plan with the cluster's shape and with its random faults drawn. Throws if it cannot run there. */
export function fitPlan(plan: Plan, layout: Layout): Plan {
  const differences = shapeDifferences(plan.cluster, layout.shape);
  if (differences.length > 0) throw new Error(`the cluster does not match the scenario: ${differences.join("; ")}`);
  if ((plan.expect.maxRestarts ?? Infinity) !== Infinity && layout.services.length === 0)
    throw new Error("a limit on restarts requires Compose services: it does not apply to the tasks of jobs");
  const regions = regionNames(layout.processes);
  for (const job of plan.jobs) {
    for (const region of regionsOf(job, regions))
      inContext({}, `job ${job.ID}`, () => requireKnown("region", region, regions));
  }
  for (const [subject, it] of itemsOf(plan)) inContext(it, subject, () => checkPlace(it, layout));
  const written = plan.steps.map((it) => withServiceSelectors(it, layout));
  const chosen = plan.seed === undefined ? written : randomSteps({ ...plan, seed: plan.seed }, layout);
  const steps = plan.ext4 ? chosen.map(onExt4) : chosen;
  rehearse(steps, layout);
  checkHolders(steps, plan);
  checkDrivers(plan, layout.shape);
  // A replay needs the same port only if the scenario asked for it.
  const { httpPort: _, ...shape } = layout.shape;
  return { ...plan, steps, cluster: { ...shape, ...plan.cluster } };
}

function onExt4(step: PlannedStep): PlannedStep {
  if (step.do === undefined || !OPERATIONS[step.do.kind].parameters.some(({ field }) => field === "ext4")) return step;
  const operation = { ext4: true, ...step.do };
  return { ...step, do: operation };
}

/** Checks the plan for a cluster that is yet to start, and so will have only the plan's own jobs and services. */
export function checkForNewCluster(plan: Plan): void {
  const layout = newLayout(plan);
  checkServices(layout.services, regionNames(layout.processes));
  const { jobs, steps, checks } = fitPlan(plan, layout);
  const ids = jobs.map(({ ID }) => ID);
  for (const check of checks) inContext(check, "check", () => requireKnown("job", check.job, ids));
  const requireService = (name: string): void => {
    const known = [...jobs.flatMap(servicesOf), ...serviceNames(layout.services)];
    if (!jobs.some((job) => mayDeclare(job, name))) requireKnown("service", name, known);
  };
  for (const [subject, it] of itemsOf(plan)) {
    const { service, inside } = it;
    if (inside !== undefined) inContext(it, subject, () => containerNamed(layout.services, inside));
    if (service !== undefined) inContext(it, subject, () => requireService(serviceNameIn(service)));
  }
  for (const step of steps) {
    inContext(step, `step "${nameOf(step)}"`, () => {
      for (const { type, name } of step.do === undefined ? [] : selectorsOf(step.do)) {
        if (type === "job") requireKnown("job", name, ids);
        else if (type === "service") requireService(name);
      }
    });
  }
}

/** The processes and services of the cluster that a run would start for the plan. */
export function newLayout({ cluster, project }: Plan): Layout {
  return expectedLayout(cluster, project?.services);
}

/** Adds the cluster options that the plan's faults, jobs and services need. Options that the plan sets are kept. */
export function withRequirements(plan: Plan): Plan {
  const { cluster, project, jobs } = plan;
  const kinds = [...plan.steps.flatMap((it) => it.do?.kind ?? []), ...operationsUsedBy(plan.kinds ?? [])];
  const needsNetwork = cluster.latency !== undefined || kinds.some((it) => OPERATIONS[it].needsNetwork);
  const lossyDisks = cluster.lossyDisks ?? kinds.some((it) => missingDisks(it, cluster));
  const hasDockerJobs = jobs.some((job) => driversOf(job).includes("docker"));
  // Processes with a network of their own, which lossy disks imply, cannot run containers.
  const docker =
    cluster.docker ?? (project !== undefined || (hasDockerJobs && (lossyDisks || (cluster.network ?? needsNetwork))));
  // Compose services use only a region's name, so one server with the embedded log is enough.
  const isBare = project !== undefined && jobs.length === 0 && (cluster.servers ?? cluster.workers) === undefined;
  const needed: ClusterShape = {
    ...((needsNetwork || (lossyDisks && !docker)) && { network: true }),
    ...(lossyDisks && { lossyDisks }),
    ...(docker && { docker }),
    ...(docker && hasDockerJobs && { dockerJobs: true }),
    ...(project && { regions: project.regions }),
    ...(isBare && { natsNodes: 0, clients: 0 }),
  };
  const given = Object.entries(cluster).filter(([, value]) => value !== undefined);
  return { ...plan, cluster: { ...needed, ...Object.fromEntries(given) } };
}

/** `crash db` is short for `crash service:db`. */
function withServiceSelectors(step: PlannedStep, { services }: Layout): PlannedStep {
  const names = serviceNames(services);
  const [operation] = step.do ? withEnds(step.do, (it) => [names.includes(it) ? `service:${it}` : it]) : [];
  return operation === undefined ? step : { ...step, do: operation };
}

/** The operation with a node or region in place of each job or service, so that it can be checked before these run. */
export function withStandIns(operation: Operation, { processes, services }: Layout): Operation {
  const isTarget = (name: string): boolean => endsOf(operation).lastIndexOf(name) === 0;
  const [checkable = operation] = withEnds(operation, (name) => {
    const selector = parseSelector(name);
    if (selector === undefined) return [name];
    requireKnown("region", selector.region, regionNames(processes));
    if (selector.type === "leader") return [name];
    const named = selector.type === "service" ? servicesNamed(services, selector.name) : [];
    const ofCompose = selector.type === "holder" ? services.filter(({ machine }) => machine !== undefined) : named;
    const nodes =
      ofCompose.length > 0
        ? ofCompose.map((it) => ({ id: it.machine ?? rejectOutsider(it), region: it.region ?? "" }))
        : processes.filter(({ role }) => role === "client");
    const node = nodes.find(({ region }) => region === (selector.region ?? region));
    if (node === undefined && ofCompose.length > 0) throw new Error(`${selector.name} is not in ${selector.region}`);
    if (node === undefined) throw new Error(`${name} cannot match anything, because there is no node`);
    if (ofCompose.length > 0 && selector.extent === "node" && isTarget(name)) return [node.id];
    if (OPERATIONS[operation.kind].scope !== "processes" || selector.extent === "region") return [node.region];
    return [selector.extent === "node" ? node.id : `${node.region}/server-1`];
  });
  return checkable;
}

/** The options by which an item of a scenario names a place or a service. */
export type Placed = Located &
  Pick<Probe, "region" | "from" | "image" | "inside" | "service" | "url" | "dir"> &
  Pick<Workload, "regions">;

export function itemsOf({ probes, workloads, steps, faults, checks }: Plan): [subject: string, item: Placed][] {
  return [
    ...probes.map((it): [string, Placed] => [`probe "${it.name}"`, it]),
    ...workloads.map((it): [string, Placed] => [`workload "${it.name}"`, it]),
    ...steps.map((it): [string, Placed] => [`step "${nameOf(it)}"`, it]),
    ...faults.map((it): [string, Placed] => [`fault "${it.name}"`, it]),
    ...checks.map((it): [string, Placed] => ["check", it]),
  ];
}

function checkPlace({ region, regions = [], from, image }: Placed, { processes, shape }: Layout): void {
  const all = regionNames(processes);
  for (const it of [region, ...regions]) requireKnown("region", it, all);
  requireKnown("region or node", from, [...all, ...processes.flatMap(({ id, role }) => (role === "client" ? id : []))]);
  if (image !== undefined && !shape.docker) throw new Error("image requires a cluster in containers (-docker)");
}

function checkHolders(steps: readonly PlannedStep[], { workloads }: Plan): void {
  const roles = workloads.flatMap(({ name, model }) => (dataTypeOf(model) === "role" ? name : []));
  for (const step of steps) {
    for (const { type, name } of step.do === undefined ? [] : selectorsOf(step.do))
      if (type === "holder")
        inContext(step, `step "${nameOf(step)}"`, () => requireKnown("exclusive workload", name, roles));
  }
}

function checkDrivers({ jobs }: Plan, { network, docker, dockerJobs }: ClusterShape): void {
  for (const job of jobs) {
    const driver = driversOf(job).find((it) => CONTAINER_DRIVERS.includes(it));
    if (driver !== undefined && network && !docker) {
      throw new Error(
        `job ${job.ID} uses the ${driver} driver, which a cluster of processes cannot run with its own network, as partition, degrade, latency and power-loss require: use -docker -docker-jobs`,
      );
    }
    if (driver === "docker" && docker && !dockerJobs) throw new Error(`job ${job.ID}: ${NEEDS_DOCKER_JOBS}`);
  }
}

/** How a cluster differs from what a scenario asks for: `servers is 2, not 3`. */
export function shapeDifferences(wanted: ClusterShape, actual: ClusterShape): string[] {
  return Object.entries(FIELDS.cluster).flatMap(([name, [property]]) => {
    const [want, have = false] = [wanted[property], actual[property]];
    // Containers always have their own network.
    const isAny =
      want === undefined || (property === "httpPort" && want === 0) || (property === "network" && actual.docker);
    const [wish, fact] = [textOf(want), textOf(have)];
    return isAny || wish === fact ? [] : `${name} is ${have === false ? "not set" : fact}, not ${wish}`;
  });
}

function textOf(value: unknown): string {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return String(value);
  return String(
    Object.entries(value)
      .map((pair) => pair.join("="))
      .sort(),
  );
}

/** Follows the processes' states through the steps, to reject for example a `wipe` of what is still running. */
function rehearse(steps: readonly PlannedStep[], layout: Layout): void {
  // The states that steps have put each process in. The current state is the last one whose step is not undone.
  const changes = new Map<string, { step?: PlannedStep; state: ProcessState }[]>(
    layout.processes.map(({ id, state }) => [id, [{ state }]]),
  );
  const undone = new Set<PlannedStep | undefined>();
  const stateOf = (id: string): ProcessState => {
    const own = changes.get(id) ?? [];
    while (undone.has(own.at(-1)?.step)) own.pop();
    return own.at(-1)?.state ?? "running";
  };
  let isPredictable = true;
  for (const event of timelineOf(steps)) {
    if (event.kind === "undo") undone.add(event.step);
    if (event.kind !== "apply") continue;
    const { step } = event;
    const written = step.do;
    // After a command, a function or a selector, the states of the processes are no longer known.
    isPredictable &&= written !== undefined && selectorsOf(written).length === 0;
    if (written === undefined) continue;
    inContext(step, `step "${nameOf(step)}"`, () => {
      const operation = withStandIns(written, layout);
      const { states = [], leavesState: state, needsContainers, needsNetwork } = OPERATIONS[operation.kind];
      const missing = missingDisks(operation.kind, layout.shape);
      if (missing !== undefined) throw new Error(`${operation.kind} requires ${missing}`);
      if (needsContainers && !layout.shape.docker)
        throw new Error(`${operation.kind} requires a cluster in containers (-docker)`);
      if (needsNetwork && !layout.shape.docker && !layout.shape.network) {
        throw new Error(
          `${operation.kind} requires a cluster with its own network: start it with -network or -docker, or with the library's network option`,
        );
      }
      const named = processesTargeted(layout.processes, operation, layout.services).map(({ id }) => ({
        id,
        state: stateOf(id),
      }));
      const [hit, [other]] = splitByState(named, operation);
      if (other !== undefined && isPredictable)
        throw new Error(`${other.id} will be ${other.state} at that point, and must be ${states.join(" or ")}`);
      for (const { id } of hit) {
        if (state === "running") changes.set(id, []);
        else if (state !== undefined) changes.get(id)?.push({ step, state });
      }
    });
  }
}
