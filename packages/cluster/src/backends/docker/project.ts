// A cluster's Docker resources are named and labelled after its directory, so they can be found without saved state.
// Names and labels follow Compose's scheme, by which Docker Desktop groups containers and which earlier releases used.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { shortName } from "../../faults/compose-services.ts";
import { readManifest, reserveEntry } from "../../folder/manifest.ts";
import {
  docker,
  dockerLines,
  dockerWith,
  engineAddress,
  inspect,
  isLive,
  isUp,
  type Kind,
  listContainers,
  listNames,
} from "../../host/docker.ts";
import { removeTaskContainers } from "../../tasks/container-tasks.ts";
import type { ClusterOptions } from "../../topology/options.ts";
import { stopWriters } from "./compose/stop-writers.ts";
import { DISK_SERVER, type Commands as DiskCommands } from "./disks/protocol.ts";
import { createOnFreeSubnet, subnetOf } from "./docker-network.ts";
import { composeNameOf, EMULATOR } from "./emulator/protocol.ts";
import { JoinedContainers } from "./joined-containers.ts";
import { Sidecar } from "./sidecar.ts";
import { gatewayOf, upperHalf } from "./subnet.ts";

/** A marker file: the directory's cluster may have resources in Docker. */
const PROJECT_FILE = "docker-project";
/** The file with the address of the Docker engine that runs the cluster. */
const ENGINE_FILE = "docker-engine";
const LEGACY_PROJECT_FILE = "compose.json";
const ATTEMPTS = 5;
const PROGRESS_EVERY_MS = 5_000;

type OnProgress = ClusterOptions["onProgress"];

export class Project {
  /** The name of both the project and its Docker network. */
  readonly name: string;
  readonly label: string;
  /** The project name of the cluster's copy of the user's Compose project. */
  readonly composeName: string;
  readonly composeLabel: string;
  readonly folder: string;

  constructor(folder: string) {
    this.name = `steppe-${createHash("sha256").update(folder).digest("hex").slice(0, 8)}`;
    this.folder = folder;
    this.label = labelOf(this.name);
    this.composeName = composeNameOf(this.name);
    this.composeLabel = labelOf(this.composeName);
  }

  /** The name of a service's container. */
  nameOf(service: string): string {
    return `${this.name}-${service}-1`;
  }

  /** Arguments of `docker create` that add a container to this project and its network. */
  member(service: string, hostname: string = service): string[] {
    return [
      `--name=${this.nameOf(service)}`,
      `--hostname=${hostname}`,
      `--label=${this.label}`,
      `--label=com.docker.compose.service=${service}`,
      `--network=${this.name}`,
      `--network-alias=${hostname}`,
    ];
  }

  /** The `--mount` argument for a project volume. Docker creates the volume on first use. */
  mount(volume: string, target: string, ...options: readonly string[]): string {
    const fields = [`source=${this.name}_${volume}`, `target=${target}`, `volume-label=${this.label}`, ...options];
    return `--mount=type=volume,volume-nocopy,${fields.join(",")}`;
  }

  /** Docker's status of each container, by container name. */
  async statuses(): Promise<Map<string, string>> {
    return new Map((await listContainers({ label: [this.label] })).map(({ name, status }) => [name, status]));
  }

  /** Creates the cluster's network unless it exists, and resolves with its subnet. */
  async createNetwork(flags: readonly string[] = []): Promise<string> {
    if ((await this.#list("network")).includes(this.name)) return await subnetOf(this.name);
    return await createOnFreeSubnet(this.name, this.label, (subnet) => [
      `--subnet=${subnet}`,
      `--gateway=${gatewayOf(subnet)}`,
      `--ip-range=${upperHalf(subnet)}`,
      ...flags,
    ]);
  }

  /** An earlier release may have created the network with IPv6. */
  async hasIpv6(): Promise<boolean> {
    return (await docker("network", "inspect", "--format={{.EnableIPv6}}", this.name)) === "true";
  }

  /** Records in the directory which engine has the cluster. Call it before anything is created. */
  async record(): Promise<void> {
    await this.#rejectOtherEngine();
    const engine = await engineAddress();
    writeFileSync(reserveEntry(this.folder, ENGINE_FILE), engine);
    writeFileSync(reserveEntry(this.folder, PROJECT_FILE), `${this.name}\n`);
  }

  /**
   * Restores the user's containers that a fault has crashed or frozen, and removes the cluster's Docker resources.
   * Rejects if any resource remains.
   */
  async remove(
    joined: JoinedContainers = new JoinedContainers(this.name, this.folder, process.emitWarning),
  ): Promise<void> {
    await this.#rejectOtherEngine();
    // Before the disks are unmounted, which a service may still need in order to stop.
    await this.stopWriters();
    await this.unmountDisks();
    await this.#removeCompose();
    // Restart the user's crashed containers first: a stopped container cannot start once its network is removed.
    await joined.release();
    await joined.close();
    await this.#removeAll("container", ["--force", "--volumes"]);
    await removeTaskContainers(this.name);
    await this.#removeAll("volume");
    await this.#removeNetworks(this.composeName);
    await this.#removeNetworks(this.name);
  }

  /**
   * Unmounts the FUSE disks that disk faults act on, and removes the container that serves them. If that container was
   * killed, it is first restarted, to remove its mounts.
   */
  async unmountDisks(): Promise<void> {
    const server = new Sidecar<DiskCommands>(this.nameOf(DISK_SERVER));
    const { status } = await inspect(server.container);
    if (status === "removed" || status === "created") return;
    try {
      await server.start([]);
      await server.client.call("unmountAll");
    } catch (error) {
      process.emitWarning(`the cluster's disks may still be mounted: ${(error as Error).message}`);
    }
    await docker("rm", "--force", server.container);
  }

  composeContainers(): Promise<string[]> {
    return this.#list("container", this.composeName);
  }

  /** If a Compose service writes to the user's own files, ends all faults for good, and stops the services. */
  async stopWriters({ keepsVolumes = false } = {}): Promise<void> {
    await stopWriters(await this.composeContainers(), { keepsVolumes, endFaults: () => this.#endFaults() });
  }

  /** Never forces a writer's removal: a `docker compose up` that outlived its run may have started it again. */
  removeComposeContainers(): Promise<void> {
    return this.#untilGone("container", this.composeName, async (names) => {
      const force = (await stopWriters(names)) ? [] : ["--force"];
      await docker("container", "rm", ...force, "--volumes", ...names);
    });
  }

  /** Names the Compose containers that still run, every few seconds until `stopping` has settled. */
  async reportStopping<T>(stopping: Promise<T>, onProgress: OnProgress): Promise<T> {
    if (onProgress === undefined) return await stopping;
    const startMs = performance.now();
    const settled = new AbortController();
    const report = async (): Promise<void> => {
      const filter = `--filter=label=${this.composeLabel}`;
      const running = await dockerWith({ signal: settled.signal }, "ps", filter, "--format={{.Names}}");
      const names = running.split("\n").filter((it) => it.startsWith(this.composeName));
      const seconds = Math.round((performance.now() - startMs) / 1000);
      if (names.length > 0) onProgress(`Waiting for ${names.map(shortName).sort().join(", ")} to stop (${seconds} s)`);
    };
    // Whatever keeps Docker from answering also makes `stopping` fail, with the reason.
    const timer = setInterval(() => void report().catch(() => undefined), PROGRESS_EVERY_MS);
    return await stopping.finally(() => {
      clearInterval(timer);
      settled.abort();
    });
  }

  /** A failure only causes a warning, since the services must be stopped in any case. */
  async #endFaults(): Promise<void> {
    const [emulator, disks] = [this.nameOf(EMULATOR), new Sidecar<DiskCommands>(this.nameOf(DISK_SERVER))];
    try {
      // On SIGTERM, the emulator gives the containers their direct paths back.
      if (isUp(await inspect(emulator))) await docker("stop", emulator);
      if (!isUp(await inspect(disks.container))) return;
      await disks.start([]);
      await disks.client.call("impairDisks", [], []);
    } catch (error) {
      process.emitWarning(`a fault may last while the Compose services stop: ${(error as Error).message}`);
    }
  }

  async #removeCompose(): Promise<void> {
    await this.removeComposeContainers();
    await this.#removeAll("volume", [], this.composeName);
    // Keep the layers as the next build's cache.
    await this.#removeAll("image", ["--no-prune"], this.composeName);
  }

  /** Throws if the cluster was created in another Docker engine. Otherwise the cluster would appear to be removed. */
  async #rejectOtherEngine(): Promise<void> {
    const file = join(this.folder, ENGINE_FILE);
    if (!existsSync(file)) return;
    const [recorded, current] = [readFileSync(file, "utf8"), await engineAddress()];
    // One engine may have several addresses, so finding the cluster's volumes also counts as a match.
    if (recorded === current || (await this.#list("volume")).length > 0) return;
    const advice = `set DOCKER_HOST to it, or delete ${file} if that engine is gone`;
    throw new Error(`this cluster is in the Docker engine at ${recorded}, not ${current}: ${advice}`);
  }

  #removeAll(kind: Kind, flags: readonly string[] = [], project = this.name): Promise<void> {
    return this.#untilGone(kind, project, (names) => docker(kind, "rm", ...flags, ...names));
  }

  /** Repeats until no resource is listed, since a dead process's `docker create` may still be in progress. */
  async #untilGone(kind: Kind, project: string, remove: (names: readonly string[]) => Promise<unknown>): Promise<void> {
    let reason = "";
    for (let attempt = 0; ; attempt++) {
      const names = await this.#list(kind, project);
      if (names.length === 0) return;
      if (attempt === ATTEMPTS) throw new Error(`could not remove the ${kind}s ${names.join(", ")}: ${reason}`);
      await remove(names).catch(async (error: Error) => {
        reason = error.message;
        await new Promise((resolve) => setTimeout(resolve, 200 * attempt));
      });
    }
  }

  async #removeNetworks(project: string): Promise<void> {
    const networks = await this.#list("network", project);
    if (networks.length === 0) return;
    // The user's own containers may have joined a network, which cannot be removed while they are on it.
    for (const network of networks) {
      for (const { id } of (await listContainers({ network: [network] })).filter(({ status }) => isLive(status))) {
        // The container may just have been removed. Any other failure surfaces when the network is removed.
        await docker("network", "disconnect", "--force", network, id).catch(() => undefined);
      }
    }
    await this.#removeAll("network", [], project).catch((error: Error) => this.#tolerateMiscount(error, project));
  }

  /** Engines before 28 can lose count of a network's endpoints: https://github.com/moby/moby/issues/42119. */
  async #tolerateMiscount(error: Error, project: string): Promise<void> {
    if (!error.message.includes("has active endpoints")) throw error;
    const names = await this.#list("network", project);
    const counts = await dockerLines("network", "inspect", "--format={{len .Containers}}", ...names);
    if (counts.some((count) => count !== "0")) throw error;
    process.emitWarning(
      `the empty network ${names.join(", ")} can only be removed after the Docker engine is restarted`,
    );
  }

  async #list(kind: Kind, project = this.name): Promise<string[]> {
    const names = await listNames(kind, { label: [labelOf(project)] });
    // Check the name as well as the label: an unrelated container inherits the label if it runs an image that Compose
    // built for this project.
    return names.filter((name) => name.startsWith(project));
  }
}

function labelOf(project: string): string {
  return `com.docker.compose.project=${project}`;
}

/** Removes the Docker resources of the cluster in this directory. Does nothing for a cluster of processes. */
export async function removeContainers(folder: string, joined?: JoinedContainers): Promise<void> {
  if (has(folder, PROJECT_FILE)) await new Project(realpathSync(folder)).remove(joined);
  if (has(folder, LEGACY_PROJECT_FILE)) await new Project(folder).remove();
}

/** `Project.reportStopping` for the cluster in this directory, whichever process stops that cluster. */
export function reportStopping<T>(folder: string, stop: () => Promise<T>, onProgress: OnProgress): Promise<T> {
  return has(folder, PROJECT_FILE) ? new Project(realpathSync(folder)).reportStopping(stop(), onProgress) : stop();
}

function has(folder: string, file: string): boolean {
  return readManifest(folder)?.entries.includes(file) === true && existsSync(join(folder, file));
}
