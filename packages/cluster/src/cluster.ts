import { mkdir, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { agentPart } from "./agent-part.ts";
import { refuseBusyPort } from "./busy-port.ts";
import { callersOf } from "./callers.ts";
import { claimFolder, releaseFolder, reserveEntry } from "./cluster-folder.ts";
import { steppeCommand } from "./command.ts";
import { endProcesses, FOLDER_VARIABLE } from "./end-processes.ts";
import type { ClusterOptions, RegionOptions } from "./lifecycle/options.ts";
import { fetchNatsServer, findNatsServer } from "./nats-binary.ts";
import { natsPart } from "./nats-part.ts";
import { Network } from "./network.ts";
import type { Part, Role } from "./part.ts";
import { ProcessPart } from "./process-part.ts";
import { Region } from "./region.ts";
import { Regions } from "./regions.ts";

export type { ClusterOptions, PartName, RegionOptions } from "./lifecycle/options.ts";

/** Regions of Steppe on this machine, of real processes that can be killed, paused, cut off and slowed down. */
export class Cluster extends Regions {
  readonly folder: string;
  readonly #options: ClusterOptions;
  #isReaped = false;
  /** A test run that dies must not leave processes behind. */
  readonly #reap = (): void => {
    // By a second `close()` the folder may be another cluster's.
    if (this.#isReaped) return;
    this.#isReaped = true;
    endProcesses(this.folder);
    if (this.#options.folder === undefined) removeTreeSync(this.folder);
    else releaseFolder(this.folder);
  };

  private constructor(folder: string, options: ClusterOptions) {
    const running = () => this.parts.flatMap(({ id, pid }) => (pid === undefined ? [] : [[id, pid] as const]));
    super(new Network("127.0.0.1", (connections) => callersOf(connections, running())));
    this.folder = folder;
    this.#options = options;
    process.once("exit", this.#reap);
  }

  /** Starts all regions at once. Resolves when each has a leader and its nodes, and knows the others. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const folder = resolve(options.folder ?? (await mkdtemp(join(tmpdir(), "steppe-cluster-"))));
    claimFolder(folder);
    const cluster = new Cluster(folder, options);
    try {
      await cluster.addRegions(...(options.regions ?? ["us", "eu", "ap"]));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async addRegion(options: RegionOptions): Promise<Region> {
    await this.addRegions(options);
    return this.region(options.name);
  }

  async addRegions(...regions: readonly (string | RegionOptions)[]): Promise<void> {
    const nats = findNatsServer() ?? (await fetchNatsServer());
    const { servers, workers, clients, natsNodes } = this.#options;
    const shared = { servers, workers, clients, natsNodes };
    const named = regions.map((it) => ({ ...shared, ...(typeof it === "string" ? { name: it } : it) }));
    for (const { httpPort = 0 } of named) await refuseBusyPort(httpPort);
    // Each part knows the doors of all before the first one runs, so that none waits for another.
    const parts = (await Promise.all(named.map((options) => this.#layOut(options, nats)))).flat();
    await Promise.all(parts.map((part) => part.start()));
    await this.ready();
  }

  /** Starts one more server, worker or node agent. */
  async add(region: string, role: Exclude<Role, "nats">): Promise<Part> {
    const part = await this.#addAgent(this.region(region), role, 0);
    await part.start();
    return part;
  }

  /** Ends all processes, with the tasks that they run, and removes their data and logs. */
  async close(): Promise<void> {
    // Nothing is to be handed over.
    await Promise.all(this.parts.map((part) => part.kill()));
    this.network.close();
    process.off("exit", this.#reap);
    this.#reap();
  }

  async #layOut(options: RegionOptions, nats: string | undefined): Promise<readonly Part[]> {
    const { name, servers = 2, workers = 0, clients = 1, natsNodes = 1, httpPort = 0 } = options;
    const isEmbedded = nats === undefined || natsNodes === 0;
    const region = new Region(name, { schedules: isEmbedded || workers === 0 });
    this.named.set(name, region);
    if (isEmbedded) {
      // Only one process can keep an embedded log, so it has to schedule too.
      await this.#addAgent(region, "server", httpPort);
    } else {
      await this.#addNats(region, natsNodes, nats);
      for (let n = 0; n < servers; n++) await this.#addAgent(region, "server", httpPort && httpPort + 10 * n);
      for (let n = 0; n < workers; n++) await this.#addAgent(region, "worker", 0);
    }
    for (let n = 0; n < clients; n++) await this.#addAgent(region, "client", 0);
    return region.parts;
  }

  async #addNats(region: Region, count: number, binary: string): Promise<void> {
    const open = (n: number) => this.network.open(`${region.name}/nats-${n + 1}`);
    const all = count === 1 ? [] : await Promise.all(Array.from({ length: count }, (_, n) => open(n)));
    for (let n = 0; n < count; n++) {
      const id = `${region.name}/nats-${n + 1}`;
      const folder = await this.#folderOf(id);
      const route = all[n];
      const cluster = route && { door: route, all };
      const env = { [FOLDER_VARIABLE]: this.folder };
      const place = { id, region: region.name, folder, env, door: await open(n), cluster };
      region.parts.push(new ProcessPart(natsPart(binary, place)));
    }
  }

  async #addAgent(region: Region, role: Exclude<Role, "nats">, httpPort: number): Promise<Part> {
    const number = region.parts.filter((it) => it.role === role).length + 1;
    const id = `${region.name}/${role}-${number}`;
    const place = {
      id,
      region: region.name,
      role,
      folder: await this.#folderOf(id),
      httpPort,
      door: await this.network.open(id),
    };
    const context = () => ({
      nats: region.nats.map(({ rpc }) => rpc),
      servers: (role === "server" ? this.regions : [region]).flatMap(({ servers }) => servers.map(({ rpc }) => rpc)),
      schedulers: region.schedules ? 1 : 0,
      controls: this.#options.controls,
      more: this.#options.config?.({ id, role }) ?? {},
    });
    const env = { [FOLDER_VARIABLE]: this.folder, ...this.#options.env?.({ id, role }) };
    const part = new ProcessPart(agentPart(await steppeCommand(), place, context, env));
    region.parts.push(part);
    return part;
  }

  async #folderOf(id: string): Promise<string> {
    const folder = reserveEntry(this.folder, id);
    await mkdir(folder, { recursive: true });
    return folder;
  }
}
