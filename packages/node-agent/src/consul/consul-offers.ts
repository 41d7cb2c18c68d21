// Registers one allocation's services in Consul while their tasks run, and tracks their health as Consul reports it.
import { checkedService, quote } from "@steppe/model";
import type { AssignedAllocation, TaskGroup } from "@steppe/proto";
import type { CheckStanding } from "../checks/allocation-checks.ts";
import { type CheckPlan, type PlacedService, plansOf } from "../checks/check-plan.ts";
import type { ProbeResult } from "../checks/probe.ts";
import { type ConsulService, checkId, consulService } from "./offered-services.ts";
import type { ConsulRegistry } from "./registry.ts";

export interface OffersOwner {
  emitEvent(task: string, message: string): void;
  changed(): void;
}

interface Offered {
  readonly placed: PlacedService;
  /** The Consul registration. Undefined while the service's task is not running. */
  readonly entry: ConsulService | undefined;
}

export class ConsulOffers {
  readonly #allocId: string;
  readonly #registry: ConsulRegistry;
  readonly #owner: OffersOwner;
  #offered: readonly Offered[] = [];
  /** By service ID: the time since which the service has been registered with all checks passing. */
  #passingSinceNs = new Map<string, number>();

  constructor(allocId: string, registry: ConsulRegistry, owner: OffersOwner) {
    this.#allocId = allocId;
    this.#registry = registry;
    this.#owner = owner;
  }

  /** Updates the registrations. `address` is the allocation's address in the group's network. */
  follow(
    group: TaskGroup,
    { DeploymentStatus }: AssignedAllocation,
    address: string,
    services: readonly PlacedService[],
    runs: (task: string) => boolean,
  ): void {
    const offer = { allocId: this.#allocId, group: group.Name, isCanary: DeploymentStatus?.Canary === true, address };
    this.#offered = services
      .filter(isForConsul)
      .map((placed) => ({ placed, entry: runs(placed.task) ? consulService(placed, offer) : undefined }));
    const entries = this.#offered.flatMap(({ entry }) => entry ?? []);
    this.#registry.offer(this.#allocId, entries, ({ ID, Name }, why) => {
      const task = this.#offered.find(({ entry }) => entry?.ID === ID)?.placed.task ?? "";
      this.#owner.emitEvent(task, `Consul rejected service ${quote(Name)}: ${why}`);
    });
  }

  has(serviceKey: string): boolean {
    return this.#offered.some(({ placed }) => checkedService(placed.task, placed.written) === serviceKey);
  }

  answered(plan: CheckPlan, { ok, isWarning, output }: ProbeResult): void {
    if (plan.question.kind !== "script") return;
    const status = isWarning ? "warning" : ok ? "passing" : "critical";
    for (const { entry } of this.#offered) {
      const id = checkId(entry?.ID ?? "", plan);
      if (entry?.Checks.some(({ CheckID }) => CheckID === id)) this.#registry.report(id, status, output);
    }
  }

  standing(): CheckStanding[] {
    return this.#offered.map(({ placed: { service, task }, entry }) => ({
      service: service.Name,
      task,
      passingSinceNs: entry && this.#passingSinceNs.get(entry.ID),
    }));
  }

  /** Turns health polling on or off. `standing` reflects Consul's view only while polling is on. */
  watch(isOn: boolean): void {
    if (!isOn) this.#passingSinceNs.clear();
    this.#registry.watch(this.#allocId, isOn && this.#offered.length > 0 ? this.#seen : undefined);
  }

  readonly #seen = (nowNs: number): void => {
    const before = this.#passingSinceNs;
    const passing = this.#offered.flatMap((it) => (it.entry && this.#passes(it.placed, it.entry) ? it.entry.ID : []));
    this.#passingSinceNs = new Map(passing.map((id) => [id, before.get(id) ?? nowNs]));
    if (passing.join() !== [...before.keys()].join()) this.#owner.changed();
  };

  #passes(placed: PlacedService, entry: ConsulService): boolean {
    const plans = plansOf(placed);
    const isHealthy = ({ OnUpdate }: PlacedService["service"]["Checks"][number], n: number) => {
      const status = this.#registry.statusOf(checkId(entry.ID, plans[n] as CheckPlan));
      return OnUpdate === "ignore" || status === "passing" || (status === "warning" && OnUpdate === "ignore_warnings");
    };
    return this.#registry.isRegistered(entry) && placed.service.Checks.every(isHealthy);
  }
}

/** Excludes Consul Connect services: they are reached through a sidecar proxy, which Steppe does not run. */
function isForConsul({ service: { Provider, Connect } }: PlacedService): boolean {
  return Provider === "consul" && Connect === undefined;
}
