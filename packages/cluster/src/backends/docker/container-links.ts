// The host's client for the two network sidecars. The router proxies the connections between Steppe's processes, and
// implements `cut` and `slow`. The emulator drops and delays packets, for `partition` and `degrade`; it is highly
// privileged, so it starts only when needed.
//
// On a connection that the router proxies, the emulator acts on the leg between the calling process and the router.

import { createMutex } from "@steppe/concurrency";
import { docker, inspect } from "../../host/docker.ts";
import type { Links, Rule } from "../../links/rules.ts";
import { onEach } from "../../process.ts";
import { wantsNetwork } from "../../topology/options.ts";
import { type Engine, emulatorArguments, ROUTER, routerArguments } from "./create-arguments.ts";
import { EMULATOR, type Commands as EmulatorCommands } from "./emulator/protocol.ts";
import type { Project } from "./project.ts";
import type { Commands as RouterCommands } from "./router/protocol.ts";
import { Sidecar } from "./sidecar.ts";
import { fixedAddress } from "./subnet.ts";

export type Router = Sidecar<RouterCommands>;

/** @internal */
export class ContainerLinks implements Links {
  readonly router: Router;
  leaks: readonly string[] = [];
  onWarning = (_text: string): void => {};
  readonly #emulator: Sidecar<EmulatorCommands>;
  readonly #inOrder = createMutex();
  #engine: Engine | undefined;
  /** Undefined until the first `setRules`, so that sidecars taken over from an earlier daemon keep their rules. */
  #rules: readonly Rule[] | undefined;

  constructor(project: Project) {
    this.router = new Sidecar(project.nameOf(ROUTER));
    this.#emulator = new Sidecar(project.nameOf(EMULATOR));
  }

  async start(engine: Engine): Promise<void> {
    this.#engine = engine;
    const startEmulator = async (): Promise<void> => {
      const isWanted = wantsNetwork(engine.plan) || engine.plan.lossyDisks;
      // Also start an emulator left from an earlier run: other containers may still have ARP entries that point to it.
      if (isWanted || (await inspect(this.#emulator.container)).status !== "removed") await this.#startEmulator();
    };
    await onEach([() => this.#startRouter(), startEmulator], (start) => start());
  }

  /**
   * Attaches the cluster's containers to the Compose project's networks. The network emulator attaches each new
   * container by itself soon after its creation; call this method to wait for the result.
   */
  async attachGuests(): Promise<void> {
    for (const failure of await this.#emulator.client.call("attachGuests"))
      this.onWarning(`${failure}. It cannot reach the Compose services there.`);
  }

  setRules(rules: readonly Rule[], tested: readonly Rule[] = []): Promise<readonly string[]> {
    return this.#inOrder(async () => {
      await this.#repairEmulator();
      if (!this.#emulator.isOpen && forPackets(rules).length > 0) await this.#startEmulator();
      const leaks = this.#emulator.isOpen
        ? await this.#emulator.client.call("setRules", forPackets(rules), tested)
        : [];
      await this.router.client.call("setRules", forProxy(rules));
      this.#rules = rules;
      this.leaks = await this.#findOutsiders();
      return leaks;
    });
  }

  /**
   * Only the cluster's network and those of its Compose project fall silent. A container that starts meanwhile gets
   * EHOSTUNREACH from the dead ones, and may take the address of a dead docker task or joined container.
   */
  async silence(machines: readonly string[], kill: () => Promise<unknown>): Promise<void> {
    try {
      await this.#emulator.client.call("unplug", machines);
    } finally {
      await kill();
    }
  }

  /**
   * Makes the network emulator stop dropping the packets of a container that was hit by a `power-loss` fault, and then
   * resumed instead of restarted.
   */
  async plugIn(container: string): Promise<void> {
    // Errors are harmless: an emulator that is down is not dropping the container's packets.
    if (this.#emulator.isOpen) await this.#emulator.client.call("plugIn", container).catch(() => undefined);
  }

  get canKillPaused(): boolean {
    return this.#emulator.isOpen;
  }

  async killPaused(containers: readonly string[]): Promise<void> {
    if (!this.canKillPaused) return;
    await this.#emulator.client.call("killPaused", containers).catch(({ message }: Error) => {
      this.onWarning(
        `The processes of a crashed container may have run for a moment after the others had stopped (${message}).`,
      );
    });
  }

  /**
   * Restarts any sidecar that was stopped externally. `statuses` has Docker's status of each container. Resolves with
   * whether the router was still running.
   */
  async repair(statuses: ReadonlyMap<string, string>): Promise<boolean> {
    await this.#inOrder(async () => {
      await this.#repairEmulator(statuses.get(this.#emulator.container) === "paused");
      this.leaks = [...(await this.#findOutsiders()), ...(await this.#findLeaks())];
    });
    if (statuses.get(this.router.container) === "running" && (await this.router.responds())) return true;
    this.onWarning(
      "The router container was stopped externally, which interrupted all connections between processes. It has been restarted.",
    );
    await this.#startRouter();
    return false;
  }

  /**
   * Stops the network emulator gracefully, so that it restores the ARP entries with which it diverts packets to itself,
   * in containers that outlive the cluster.
   */
  async removeEmulator(): Promise<void> {
    if (!this.#emulator.isOpen) return;
    this.#emulator.close();
    await docker("stop", this.#emulator.container);
    await docker("rm", this.#emulator.container);
  }

  close(): void {
    this.router.close();
    this.#emulator.close();
  }

  async #startRouter(): Promise<void> {
    const engine = this.#engine as Engine;
    const { plan, subnet, serviceAddresses } = engine;
    const routes = plan.parts.map(({ id, index, forwards }) => ({
      id,
      forwards,
      address: fixedAddress(subnet, index),
    }));
    await this.router.start(routerArguments(engine));
    if (this.#rules !== undefined) await this.router.client.call("setRules", forProxy(this.#rules));
    await this.router.client.call("route", subnet, routes, serviceAddresses);
  }

  async #startEmulator(): Promise<void> {
    const { container } = this.#emulator;
    await this.#emulator.start(emulatorArguments(this.#engine as Engine)).catch(async (cause: Error) => {
      // Remove the container, or the cluster's next start would try to start it again, and fail.
      await docker("rm", "--force", container).catch(() => undefined);
      this.#emulator.close();
      const needs =
        "a container with CAP_SYS_ADMIN, the engine's socket and the host's PID namespace, on Node 26.10 or newer";
      const { hasProjectNetworks, lossyDisks, compose } = (this.#engine as Engine).plan;
      const remedy =
        process.platform === "linux" && compose === undefined
          ? "Allow that in the engine, remove an outdated steppe:dev image, or run the cluster as processes with -network"
          : "Allow that in the engine, or remove an outdated steppe:dev image";
      const also = `${hasProjectNetworks ? " So do this Compose project's networks." : ""}${lossyDisks ? " So does power-loss." : ""}`;
      throw new Error(`partition, degrade and latency need ${needs} (${cause.message}).${also} ${remedy}.`, { cause });
    });
    await this.#emulator.client.call("setRules", this.#rules === undefined ? null : forPackets(this.#rules), []);
  }

  async #repairEmulator(isPaused = false): Promise<void> {
    if (!this.#emulator.isOpen || (!isPaused && (await this.#emulator.responds()))) return;
    this.onWarning(
      "The emulator's container was stopped externally, which cut all links under a fault. It has been restarted.",
    );
    await this.#startEmulator();
  }

  /**
   * Returns a message for each path on which packets bypass an active network fault. Tests again, because a container
   * may have started, or joined a second network, since the last test.
   */
  async #findLeaks(): Promise<string[]> {
    const rules = forPackets(this.#rules ?? []);
    if (!this.#emulator.isOpen || rules.length === 0) return [];
    const leaks = await this.#emulator.client.call("setRules", null, rules);
    for (const leak of leaks) this.onWarning(`A network fault has lost its effect: ${leak}.`);
    return leaks;
  }

  async #findOutsiders(): Promise<string[]> {
    if (!this.#emulator.isOpen) return [];
    const { STEPPE_TASK_ADDRESS: published } = process.env;
    if (this.#engine?.plan.dockerJobs && published && !/^(127\.|::1$)/.test(published)) {
      this.onWarning(
        `partition, degrade and latency do not affect connections to ${published}, where STEPPE_TASK_ADDRESS publishes docker tasks.`,
      );
    }
    const names = await this.#emulator.client.call("outsiders");
    for (const name of names) {
      this.onWarning(
        `partition, degrade and latency do not affect the task ${name}: its network_mode takes it off the cluster's network.`,
      );
    }
    return names.map((name) => `the network_mode of the task ${name} takes it off the cluster's network`);
  }
}

function forPackets(rules: readonly Rule[]): Rule[] {
  return rules.filter(({ reachesTasks }) => reachesTasks);
}

function forProxy(rules: readonly Rule[]): Rule[] {
  return rules.filter(({ reachesTasks }) => !reachesTasks);
}
