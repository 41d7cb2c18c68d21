// The services of one allocation: their checks, their entries in Consul, and what the servers need to register them.
import { type Clock, checkedService } from "@steppe/model";
import type { AssignedAllocation, Node, ResolvedService, TaskGroup } from "@steppe/proto";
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
import type { Driver, DriverNetwork, ExecProcess } from "../../drivers/driver.ts";
import type { Variables } from "../../drivers/interpolate.ts";

export interface ServicesDeps {
  readonly node: Node;
  readonly drivers: ReadonlyMap<string, Driver>;
  readonly probe: NetworkProbe;
  readonly consul?: ConsulRegistry | undefined;
  readonly clock: Clock;
}

/** The services' view of their allocation. An empty `task` stands for the task group. */
export interface ServiceOwner {
  group(): TaskGroup;
  assigned(): AssignedAllocation;
  /** The allocation's address in the group's own network, or empty if there is no such network. */
  address(): string;
  runs(task: string): boolean;
  variables(task: string): Variables;
  driverNetwork(task: string): DriverNetwork | undefined;
  exec(task: string, command: readonly string[]): ExecProcess;
  restart(task: string, reason: string): void;
  /** Emits a task event on the task, or on every task if `task` is empty. */
  emitEvent(task: string, message: string): void;
  changed(): void;
}

export class AllocationServices {
  readonly checks: AllocationChecks;
  /** Service fields that only the node can resolve, for the report to the servers. Updated by `follow`. */
  resolved: ResolvedService[] = [];
  readonly #owner: ServiceOwner;
  readonly #deps: ServicesDeps;
  readonly #offers: ConsulOffers | undefined;

  constructor(owner: ServiceOwner, deps: ServicesDeps) {
    this.#owner = owner;
    this.#deps = deps;
    const { ID: allocId, Name: allocName } = owner.assigned();
    this.#offers = deps.consul && new ConsulOffers(allocId, deps.consul, owner);
    this.checks = new AllocationChecks({
      allocId,
      allocName,
      probe: this.#probe,
      clock: deps.clock,
      changed: () => owner.changed(),
      restart: (task, reason) => owner.restart(task, reason),
      answered: (plan, answer) => this.#offers?.answered(plan, answer),
    });
  }

  /** Updates the registrations and checks. Call this whenever the job or a task's state changes. */
  follow(): void {
    const owner = this.#owner;
    const [group, assigned] = [owner.group(), owner.assigned()];
    const placed = servicesIn(group, assigned, this.#deps.node, owner.variables, owner.driverNetwork);
    const running = placed.filter(({ task }) => owner.runs(task));
    this.resolved = running.flatMap((it) => (it.service.Provider === "nomad" && resolve(it, owner.address())) || []);
    this.#offers?.follow(group, assigned, owner.address(), placed, owner.runs);
    const isChecked = ({ service }: PlacedService) => service.Provider === "nomad" || this.#offers !== undefined;
    const plans = placed.filter(isChecked).flatMap(plansOf);
    if (plans.length > 0 || !this.checks.isEmpty) this.checks.follow(plans, owner.runs);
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

  close(): void {
    this.awaitHealth(false);
    this.checks.close();
  }

  readonly #probe: Probe = (question, timeoutMs, signal) => {
    if (question.kind === "script") return probeScript(question, this.#owner.exec, timeoutMs, signal);
    const { node, drivers, probe } = this.#deps;
    const host = question.host || this.#owner.address() || nodeAddress(node);
    // Probe the target of a port relay directly: the relay accepts connections even when nothing listens behind it.
    const isOfNode = this.#owner.assigned().Claims?.HostIPs.includes(host);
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
