import { addAbortSignal } from "node:stream";
import { messageOf } from "../errors.ts";
import { type PlannedProbe, splitService } from "../scenario/probes.ts";
import { type JobSpec, mayDeclare, namespaceOf } from "../schema/job.ts";
import { regionNames } from "../target/layout.ts";
import { callServer } from "../target/servers.ts";
import { type ChaosTarget, onAnyServer, type TargetProcess } from "../target/target.ts";
import { getUrl } from "./attempt.ts";

interface Instance {
  readonly Address: string;
  readonly Port: number;
}

/** Looks a service up anew for each attempt, as a client with no cache would. */
export class ServiceProbe {
  readonly #target: ChaosTarget;
  readonly #service: { readonly name: string; readonly path: string };
  readonly #regions: readonly string[];
  readonly #namespaces: readonly string[];
  readonly #timeoutMs: number;

  constructor(
    target: ChaosTarget,
    { service = "", region, namespace, timeoutMs }: PlannedProbe,
    jobs: readonly JobSpec[],
  ) {
    this.#target = target;
    this.#service = splitService(service);
    this.#regions = region === undefined ? regionNames(target) : [region];
    const declaring = new Set(jobs.filter((job) => mayDeclare(job, this.#service.name)).map(namespaceOf));
    this.#namespaces = namespace === undefined && declaring.size > 0 ? [...declaring] : [namespace ?? "default"];
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves with the first instance that answers. All are asked at once, so that one that hangs delays nothing. */
  anyInstance(signal: AbortSignal): Promise<string> {
    // Each server of a region lists the same instances.
    const asked = new Map<string, Promise<string>>();
    const askOnce = (instance: Instance, region: string): Promise<string> => {
      const answer = asked.get(addressOf(instance)) ?? this.#ask(instance, region, signal);
      asked.set(addressOf(instance), answer);
      return answer;
    };
    const through = async (server: TargetProcess): Promise<string> => {
      const instances = await this.#list(server);
      if (instances.length === 0) throw new Error(`${server.region} lists no instance`);
      return await Promise.any(instances.map((instance) => askOnce(instance, server.region)));
    };
    return Promise.any(this.#regions.map((region) => onAnyServer(this.#target, region, through)));
  }

  /** Rejects unless every listed instance answers. */
  async everyInstance(signal: AbortSignal): Promise<undefined> {
    const inRegion = async (region: string): Promise<unknown> => {
      const instances = await onAnyServer(this.#target, region, (server) => this.#list(server)).catch(() => []);
      return await Promise.all(instances.map((instance) => this.#ask(instance, region, signal)));
    };
    await Promise.all(this.#regions.map(inRegion));
  }

  /** A stale read is answered even while the region's log is down. */
  async #list(server: TargetProcess): Promise<Instance[]> {
    const lists = this.#namespaces.map((namespace) => {
      const options = { id: this.#service.name, namespace, query: { stale: true }, timeoutMs: this.#timeoutMs };
      return callServer(this.#target, server, "GET /v1/service/{id}", options);
    });
    return (await Promise.all(lists)).flat();
  }

  async #ask(instance: Instance, region: string, signal: AbortSignal): Promise<string> {
    const name = `${addressOf(instance)} in ${region}`;
    try {
      signal.throwIfAborted();
      const socket = await this.#target.connect(instance.Address, instance.Port);
      // The request reports errors while it lasts; an abort may come before or after it.
      addAbortSignal(
        signal,
        socket.on("error", () => undefined),
      );
      signal.throwIfAborted();
      await getUrl(`http://${addressOf(instance)}${this.#service.path}`, { createConnection: () => socket });
      return name;
    } catch (cause) {
      throw new Error(`${name}: ${(cause as NodeJS.ErrnoException).code ?? messageOf(cause)}`, { cause });
    }
  }
}

export function addressOf({ Address, Port }: Instance): string {
  return `${Address.includes(":") ? `[${Address}]` : Address}:${Port}`;
}
