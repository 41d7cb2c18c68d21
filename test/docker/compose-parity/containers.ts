// The containers of one run of a project, each with a shell inside.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { type Config, docker } from "./project.ts";

type Bindings = Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | null>> | null;

interface Inspection {
  readonly Id: string;
  readonly State: { readonly Status: string; readonly Pid: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> };
  readonly HostConfig: { readonly PortBindings: Bindings };
  readonly Mounts: readonly { Type: string; Name?: string; Source: string; Destination: string; RW: boolean }[];
  readonly NetworkSettings: {
    readonly Ports: Bindings;
    readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>>;
  };
}

/** The container and network that an IP address belongs to. */
export interface Endpoint {
  readonly container: Container;
  /** The network's key in the Compose file. */
  readonly network: string;
}

const END = "end of output";
/** How many containers are observed concurrently. Each runs hundreds of probes at once. */
const AT_ONCE = 8;

export class Container {
  readonly inspection: Inspection;
  readonly service: string;
  /** The same in the original and in the copy, such as `db-1`. */
  readonly label: string;
  #shell: { child: ChildProcessWithoutNullStreams; lines: AsyncIterator<string>; closed: Promise<unknown> } | undefined;

  constructor(inspection: Inspection) {
    const { Labels } = inspection.Config;
    this.inspection = inspection;
    this.service = Labels["com.docker.compose.service"] ?? "";
    this.label = `${this.service}-${Labels["com.docker.compose.container-number"]}`;
  }

  /** Resolves with the lines of output. All scripts share one shell, as `docker exec` takes longer than most scripts. */
  async run(script: string): Promise<string[]> {
    if (this.#shell === undefined) {
      const child = spawn("docker", ["exec", "--interactive", this.inspection.Id, "sh"]);
      child.stdin.on("error", () => undefined);
      const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
      this.#shell = { child, lines, closed: once(child, "close") };
    }
    const { child, lines } = this.#shell;
    child.stdin.write(`{\n${script}\n} </dev/null 2>/dev/null; echo ${END}\n`);
    const output: string[] = [];
    for (let line = await lines.next(); line.value !== END; line = await lines.next()) {
      if (line.done) throw new Error(`the shell in ${this.label} has ended: ${child.stderr.read() ?? ""}`);
      output.push(line.value);
    }
    return output;
  }

  async close(): Promise<void> {
    this.#shell?.child.stdin.end();
    await this.#shell?.closed;
  }
}

export class Containers implements AsyncDisposable {
  readonly config: Config;
  readonly all: readonly Container[];
  readonly running: readonly Container[];
  /** By address. */
  readonly endpoints = new Map<string, Endpoint>();

  private constructor(config: Config, all: readonly Container[]) {
    this.config = config;
    this.all = all;
    this.running = all.filter(({ inspection }) => inspection.State.Status === "running");
    const names = all.flatMap(({ inspection }) => Object.keys(inspection.NetworkSettings.Networks));
    const keys = networkKeys(config, names);
    for (const container of this.running) {
      for (const [name, { IPAddress }] of Object.entries(container.inspection.NetworkSettings.Networks))
        if (IPAddress) this.endpoints.set(IPAddress, { container, network: keys.get(name) ?? name });
    }
  }

  static async inspect(config: Config, ids: readonly string[]): Promise<Containers> {
    const inspections: Inspection[] = JSON.parse(await docker("container", "inspect", ...ids));
    return new Containers(
      config,
      inspections.map((it) => new Container(it)),
    );
  }

  /** Visits the running containers. */
  async each(visit: (container: Container) => Promise<unknown>): Promise<void> {
    const waiting = this.running.values();
    const work = async () => {
      for (const container of waiting) await visit(container);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((it) => it.close()));
  }
}

/**
 * The key in the Compose file of each network in the engine. A network of the copy has a name that ends in the
 * original's, except for the cluster's own network, which may stand for the one key that is left.
 */
function networkKeys({ networks = {} }: Config, actual: readonly string[]): Map<string, string> {
  const longestFirst = Object.entries(networks).sort(([, a], [, b]) => b.name.length - a.name.length);
  const keyOf = (it: string) => longestFirst.find(([, { name }]) => it === name || it.endsWith(`_${name}`))?.[0];
  const left = Object.keys(networks).filter((key) => !actual.some((it) => keyOf(it) === key));
  return new Map(actual.map((it) => [it, keyOf(it) ?? (left.length === 1 ? String(left) : it)]));
}
