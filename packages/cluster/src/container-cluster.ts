// The regions of `deploy/compose.yaml`, with mutual TLS between all parts.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { claimFolder, releaseFolder, reserveEntry } from "./cluster-folder.ts";
import { composeCommand, SHAPES } from "./compose.ts";
import { ContainerPart, docker } from "./container-part.ts";
import { Network } from "./network.ts";
import type { Role } from "./part.ts";
import { Regions } from "./regions.ts";

const run = promisify(execFile);

/** What `compose.yaml` publishes, for the first server of each. */
const HTTP_PORTS = new Map([
  ["us", 4646],
  ["eu", 5646],
  ["ap", 6646],
]);
/** As for `compose.yaml`. */
const PUBLISHED = process.env.STEPPE_PUBLISH ?? "127.0.0.1";
const START_TIMEOUT_MS = 300_000;

export interface ContainerOptions {
  readonly folder: string;
  /** Some of `us`, `eu`, `ap`. */
  readonly regions: readonly string[];
  /** Three of each server and NATS node, two of the others. */
  readonly ha: boolean;
}

export class ContainerCluster extends Regions<Network> {
  readonly #folder: string;
  /** Ends the containers of just this cluster. */
  readonly #compose: (...args: readonly string[]) => Promise<void>;

  private constructor(network: Network, folder: string, compose: (...args: readonly string[]) => Promise<void>) {
    super(network, folder, {});
    this.#folder = folder;
    this.#compose = compose;
  }

  static async start({ folder, regions, ha }: ContainerOptions): Promise<ContainerCluster> {
    const unknown = regions.find((name) => !HTTP_PORTS.has(name));
    if (unknown !== undefined) throw new Error(`deploy/compose.yaml has us, eu and ap, and no region ${unknown}`);
    const deploy = deployFolder();
    const project = `steppe-${createHash("sha256").update(folder).digest("hex").slice(0, 8)}`;
    claimFolder(folder);
    await mkdir(reserveEntry(folder, "certificates"), { recursive: true });
    const more = reserveEntry(folder, "compose.json");
    const shape = SHAPES[ha ? "ha" : "usual"];
    const env = {
      ...process.env,
      COMPOSE_PROFILES: ha ? "ha" : "",
      STEPPE_NATS_NODES: String(shape.nats),
      STEPPE_CERTIFICATES: join(folder, "certificates"),
    };
    const [command = "", ...first] = composeCommand();
    const compose = async (...args: readonly string[]) => {
      const files = ["-p", project, "-f", join(deploy, "compose.yaml"), "-f", more];
      await run(command, [...first, ...files, ...args], { env, maxBuffer: 64 * 1024 * 1024 });
    };

    const host = await addressForContainers();
    const parts = (): readonly ContainerPart[] => cluster.parts as readonly ContainerPart[];
    const network = new Network(host, (connections) => {
      const names = new Map(parts().flatMap(({ id, addresses }) => addresses.map((address) => [address, id] as const)));
      return new Map(connections.map((it) => [it, names.get(it.host) ?? ""] as const));
    });
    const cluster = new ContainerCluster(network, folder, compose);
    try {
      const services = await cluster.#layOut(regions, shape, project);
      await writeFile(more, JSON.stringify({ services: doorsFor(parts(), shape.nats) }));
      await compose("up", "-d", ...services);
      await Promise.all(parts().map((part) => part.started()));
      await cluster.ready(START_TIMEOUT_MS);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    this.network.close();
    await this.#compose("down", "-v", "-t", "0").catch(() => undefined);
    releaseFolder(this.#folder);
  }

  async #layOut(regions: readonly string[], shape: Readonly<Record<Role, number>>, project: string): Promise<string[]> {
    for (const name of regions) {
      const region = this.createRegion(name, { schedules: false });
      for (const role of ["nats", "server", "worker", "client"] as const) {
        for (let n = 1; n <= shape[role]; n++) {
          const id = `${name}/${role}-${n}`;
          const door = role === "server" ? await this.network.open(id) : undefined;
          const http = role === "server" ? `http://${PUBLISHED}:${(HTTP_PORTS.get(name) ?? 0) + 10 * (n - 1)}` : "";
          const logFile = reserveEntry(this.#folder, `${name}-${role}-${n}.log`);
          region.parts.push(new ContainerPart({ id, region: name, role, project, http, door, logFile }));
        }
      }
    }
    return this.parts.map(({ name }) => name);
  }
}

/** Lets servers be known by their doors, so that links between regions can be cut. */
function doorsFor(parts: readonly ContainerPart[], natsNodes: number): object {
  const servers = parts.filter(({ role }) => role === "server");
  const join = servers.map(({ rpc }) => rpc);
  return Object.fromEntries(
    servers.map(({ name, region, rpc }) => {
      const nats = [1, 2, 3].slice(0, natsNodes).map((n) => `${region}-nats-${n}:4222`);
      const config = {
        name,
        region,
        advertise: { rpc, http: name },
        server: { join },
        nats: { servers: nats, replicas: natsNodes },
      };
      return [name, { environment: { STEPPE_LOCAL_CONFIG: JSON.stringify(config) } }];
    }),
  );
}

/** Where containers reach this machine: the address of the engine's own bridge, which it has without containers, too. */
async function addressForContainers(): Promise<string> {
  const [{ Subnet, Gateway }] = JSON.parse(await docker("network", "inspect", "bridge", "-f", "{{json .IPAM.Config}}"));
  // Unless it was told one, the engine takes the first address, and does not say so.
  const address: string = Gateway ?? Subnet.replace(/(\d+)\/.*/, (_: string, last: string) => Number(last) + 1);
  const isHere = await new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve(false));
    probe.listen(0, address, () => probe.close(() => resolve(true)));
  });
  if (!isHere) throw new Error("the Docker engine must run on this machine, with its default bridge");
  return address;
}

/** In a checkout, or in what npm installed. */
function deployFolder(): string {
  const folders = ["../../../deploy", "../deploy"].map((path) => join(import.meta.dirname, path));
  const found = folders.find((folder) => existsSync(join(folder, "compose.yaml")));
  if (found === undefined) throw new Error("deploy/compose.yaml is missing from this installation");
  return found;
}
