// The services of one allocation: their checks, their entries in Consul, and what the servers need to register them.

import { pause } from "@steppe/concurrency";
import { type Clock, checkedService, groupEnd, isShuttingDown } from "@steppe/model";
import {
  type AllocationUpdate,
  type AssignedAllocation,
  FailingChecks,
  type Node,
  type ResolvedService,
  type Task,
} from "@steppe/proto";
import { AllocationChecks, type CheckStanding } from "../../checks/allocation-checks.ts";
import {
  driverPlace,
  nodeAddress,
  type PlacedService,
  plansOf,
  servicePlace,
  servicesIn,
} from "../../checks/check-plan.ts";
import type { NetworkProbe, Probe } from "../../checks/probe.ts";
import { probeScript } from "../../checks/script-probe.ts";
import { ConsulOffers } from "../../consul/consul-offers.ts";
import type { ConsulRegistry } from "../../consul/registry.ts";
import type { Driver } from "../../drivers/driver.ts";
import type { Variables } from "../../drivers/interpolate.ts";
import { hookMessage } from "../../task/events.ts";
import type { TaskRunner } from "../../task/runner.ts";
import { clientStatus } from "../client-status.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import type { AllocationSnapshot } from "../store.ts";
import { environmentOf, groupVariables } from "../task-context.ts";
import type { NetworkHook } from "./network.ts";

export interface ServicesDeps {
  readonly node: Node;
  readonly drivers: ReadonlyMap<string, Driver>;
  readonly probe: NetworkProbe;
  readonly consul?: ConsulRegistry | undefined;
  /** Resolves when the servers have acknowledged all reports so far. */
  readonly flushReports?: (() => Promise<void>) | undefined;
  readonly clock: Clock;
}

/** How long a restart waits for the servers and Consul to deregister the task's services. */
const DEREGISTER_MS = 2000;

/** Wherever a task is named, the empty name stands for the task group. */
export class ServicesHook implements AllocHook {
  readonly checks: AllocationChecks;
  readonly #alloc: Allocation;
  readonly #network: NetworkHook;
  readonly #deps: ServicesDeps;
  readonly #offers: ConsulOffers | undefined;
  /** Service fields that only the node can resolve, for the report to the servers. */
  #resolved: ResolvedService[] = [];

  constructor(alloc: Allocation, network: NetworkHook, deps: ServicesDeps) {
    this.#alloc = alloc;
    this.#network = network;
    this.#deps = deps;
    const { ID: allocId, Name: allocName } = alloc.place.assigned;
    const changed = (): void => alloc.dispatch({ kind: "changed" });
    const each = (task: string, action: (runner: TaskRunner) => void): void => {
      for (const [name, runner] of alloc.taskRunners) if (task === "" || task === name) action(runner);
    };
    const emitEvent = (task: string, message: string): void => each(task, (it) => it.emitEvent(hookMessage(message)));
    this.#offers = deps.consul && new ConsulOffers(allocId, deps.consul, { emitEvent, changed });
    this.checks = new AllocationChecks({
      allocId,
      allocName,
      probe: this.#probe,
      clock: deps.clock,
      changed,
      restart: (task, reason, check) => each(task, (it) => it.restartFailing(reason, check)),
      answered: (plan, answer) => this.#offers?.answered(plan, answer),
    });
  }

  get failingChecks(): FailingChecks | undefined {
    return this.#alloc.terminal ? undefined : this.checks.failing;
  }

  restore({ failingChecks }: AllocationSnapshot): void {
    this.checks.failing = failingChecks;
  }

  update(_: AssignedAllocation, isNewJob: boolean): void {
    if (!isNewJob) return;
    const reported = (): string => JSON.stringify([this.failingChecks, this.#resolved]);
    const before = reported();
    this.changed();
    if (reported() !== before) this.#alloc.dispatch({ kind: "changed" });
  }

  /** Updates the registrations and checks. */
  changed(): void {
    const { place, taskRunners } = this.#alloc;
    const { group, assigned, node } = place;
    const placed = servicesIn(group, assigned, node, this.#variables, (task) => taskRunners.get(task)?.driverNetwork);
    const running = placed.filter(({ task }) => this.#isRunning(task));
    this.#resolved = running.flatMap((it) => (it.service.Provider === "nomad" && resolve(it, this.#address)) || []);
    this.#offers?.follow(group, assigned, this.#address, placed, this.#isServing);
    const isChecked = ({ service }: PlacedService) => service.Provider === "nomad" || this.#offers !== undefined;
    const plans = placed.filter(isChecked).flatMap(plansOf);
    if (plans.length > 0 || !this.checks.isEmpty) this.checks.follow(plans, this.#isServing);
  }

  /** Deregisters the services, so that traffic drains during the shutdown delay. */
  prekill(): void {
    this.changed();
    this.awaitHealth(false);
  }

  /** Waits until the servers and Consul know of the last `changed`, if the task has services there and they respond. */
  async untilSynced({ Services }: Task): Promise<void> {
    const { flushReports, consul, clock } = this.#deps;
    const uses = (provider: string): boolean => Services.some(({ Provider }) => Provider === provider);
    const synced = Promise.all([uses("nomad") && flushReports?.(), uses("consul") && consul?.synced()]);
    const done = new AbortController();
    await Promise.race([synced, pause(clock, DEREGISTER_MS, done.signal)]);
    done.abort();
  }

  detach(): void {
    this.awaitHealth(false);
    this.checks.close();
  }

  snapshot(): Partial<AllocationSnapshot> {
    return { failingChecks: this.failingChecks };
  }

  report(update: AllocationUpdate): void {
    update.FailingChecks = this.failingChecks && FailingChecks.create(this.failingChecks);
    update.Services = this.#resolved;
  }

  /**
   * The check states that decide deployment health. Consul decides for its own services, as it routes their traffic.
   */
  standing(): CheckStanding[] {
    const own = this.checks.standing(
      ({ provider, serviceKey }) => provider === "nomad" || !this.#offers?.has(serviceKey),
    );
    return [...own, ...(this.#offers?.standing() ?? [])];
  }

  /** Turns frequent polling of Consul on or off. It is needed only while the allocation's health is undecided. */
  awaitHealth(isAwaited: boolean): void {
    this.#offers?.watch(isAwaited);
  }

  /** The allocation's address in the group's own network, or empty if there is no such network. */
  get #address(): string {
    return this.#network.current?.address ?? "";
  }

  readonly #isServing = (task: string): boolean =>
    this.#isRunning(task) && !isShuttingDown(this.#alloc.taskRunners.get(task)?.state);

  #isRunning(task: string): boolean {
    const { isStopRequested, taskRunners } = this.#alloc;
    const all = [...taskRunners.values()];
    if (isStopRequested || groupEnd(all) !== undefined) return false;
    const status = task === "" ? clientStatus(all.map((it) => it.state)).status : taskRunners.get(task)?.state.State;
    return status === "running";
  }

  readonly #variables = (task: string): Variables => {
    const { place, taskRunners } = this.#alloc;
    const [runner, network] = [taskRunners.get(task), this.#network.current];
    if (runner === undefined) return groupVariables(place, network);
    return { ...environmentOf(runner.task, place, { network }).variables, ...runner.serviceVariables };
  };

  readonly #probe: Probe = (question, timeoutMs, signal) => {
    const { requests, place } = this.#alloc;
    if (question.kind === "script")
      return probeScript(question, (task, command) => requests.exec(task, command, false).process, timeoutMs, signal);
    const { node, drivers, probe } = this.#deps;
    const host = question.host || this.#address || nodeAddress(node);
    // Probe the target of a port relay directly: the relay accepts connections even when nothing listens behind it.
    const isOfNode = place.assigned.Claims?.HostIPs.includes(host);
    const target = isOfNode ? drivers.get("docker")?.relayTarget?.(question.port) : undefined;
    return probe({ ...question, host, ...target }, timeoutMs, signal);
  };
}

/** Resolves a service's variables and address. Returns undefined if the servers can derive them from the job. */
function resolve(placed: PlacedService, inside: string): ResolvedService | undefined {
  const { service, written, task } = placed;
  const { Name, Tags, CanaryTags, Address, AddressMode, PortLabel } = service;
  const place =
    PortLabel === written.PortLabel ? driverPlace(placed, AddressMode, PortLabel) : servicePlace(placed, inside);
  const texts = [written.Name, written.Address, ...written.Tags, ...written.CanaryTags];
  if (place === undefined && !texts.some((it) => it.includes("${"))) return;
  const Key = checkedService(task, written);
  return { Key, Name, Tags, CanaryTags, Address: place?.host ?? Address, Port: place?.port ?? 0 };
}
