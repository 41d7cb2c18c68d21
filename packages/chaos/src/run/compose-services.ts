// What a run requires of Compose services: that its clients can reach them, and that they come back after the faults.
import { type ComposeContainer, containerProblem, isLocalHost } from "@steppe/cluster";
import { inContext } from "../errors.ts";
import { itemsOf } from "../scenario/fit.ts";
import type { Plan } from "../scenario/plan.ts";
import { composeInstances, composeServicesNamed, containerNamed, serviceNameIn } from "../target/compose.ts";
import type { ChaosTarget } from "../target/target.ts";
import { commandsOf } from "../workloads/command.ts";
import { checkContainerClient, checkHostUrl, movedPorts, rejectHostCommand } from "./moved-ports.ts";

/** Rejects if a client has no port or container to go to, or may reach another program at a service's port. */
export async function checkComposeClients(target: ChaosTarget, plan: Plan): Promise<void> {
  const moved = await movedPorts(target);
  for (const [subject, item] of itemsOf(plan)) {
    await inContext(item, subject, async () => {
      const { service, inside, image, from, url = "" } = item;
      if (inside !== undefined) containerNamed(target.composeServices ?? [], inside);
      const instances = service === undefined ? [] : await composeInstances(target, serviceNameIn(service));
      const portless = instances.find(({ port }) => port === undefined)?.service;
      if (portless !== undefined)
        throw new Error(`the port of the Compose service ${portless} is not known: give it the label steppe.port`);
      if (from !== undefined) rejectPublishedPort(target, url, from);
      const isOnHost = "model" in item ? "onHost" in item && item.onHost : (from ?? image ?? inside) === undefined;
      if (!isOnHost) for (const text of [url, ...commandsOf(item)]) checkContainerClient(text, moved);
      else if (commandsOf(item).length === 0) checkHostUrl(url, moved);
      else if (!plan.allowHostCommands) rejectHostCommand(moved);
    });
  }
}

/** Inside a region, a loopback address is the client's own, so the run would wait in vain for the probe to pass. */
function rejectPublishedPort({ composeServices = [] }: ChaosTarget, url: string, from: string): void {
  if (!URL.canParse(url)) return;
  const { hostname, port, protocol } = new URL(url);
  const number = Number(port || (protocol === "https:" ? 443 : 80));
  const service = composeServices.find(({ published }) => published.some(({ wanted }) => wanted === number));
  if (service === undefined || !isLocalHost(hostname)) return;
  throw new Error(
    `port ${number} is published on this machine, and not in ${from}: connect to ${service.name} by its name and its container's port`,
  );
}

/** The containers that were up when the test began. One that has completed, such as a migration, is not among them. */
export class ComposeServices {
  readonly #target: ChaosTarget;
  #expected: readonly string[] = [];

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  /** Resolves with those that are neither up nor completed, in words. */
  async record(): Promise<string[]> {
    const all = (await this.#target.composeContainers?.()) ?? [];
    this.#expected = all.flatMap((it) => (containerProblem(it) === undefined ? it.name : []));
    return all.flatMap((it) => (it.state !== "completed" && describe(it.service, containerProblem(it))) || []);
  }

  get isEmpty(): boolean {
    return this.#expected.length === 0;
  }

  async problems(): Promise<string[]> {
    const all = this.isEmpty ? [] : ((await this.#target.composeContainers?.()) ?? []);
    return this.#expected.flatMap((name) => {
      const container = all.find((it) => it.name === name);
      if (container === undefined) return `container ${name} was removed`;
      return this.#isFinishedTask(container) ? [] : (describe(container.service, containerProblem(container)) ?? []);
    });
  }

  /** A task that seeds a database may outlast the start. A server has a port or a health check. */
  #isFinishedTask({ service, state, health }: ComposeContainer): boolean {
    const [{ port } = {}] = composeServicesNamed(this.#target, service);
    return state === "completed" && (port ?? health) === undefined;
  }
}

function describe(service: string, problem: string | undefined): string | undefined {
  return problem && `service ${service} ${problem}`;
}
