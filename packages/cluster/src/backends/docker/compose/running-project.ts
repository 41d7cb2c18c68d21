// Runs the cluster's copy of a Compose project in Docker. Faults reach its containers through `joined-containers.ts`.

import { mkdirSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { own } from "@steppe/model";
import {
  type ComposeContainer,
  type ComposeCopy,
  type ComposeService,
  containerProblem,
  isOneOff,
  liveCopyHints,
} from "../../../faults/compose-services.ts";
import { dockerWith, inspectAll, isLive, LONG } from "../../../host/docker.ts";
import { onEach } from "../../../process.ts";
import type { ClusterOptions } from "../../../topology/options.ts";
import { isEmulated, joinedMachine } from "../emulator/protocol.ts";
import type { ClusterProject } from "./cluster-project.ts";
import { compose } from "./command.ts";
import { lastOutput, writeLog } from "./container-output.ts";
import { type EngineMount, readMounts } from "./engine-mounts.ts";
import { dataAt, hostMounts } from "./host-mounts.ts";
import { hasFailed, type Inspection, serviceOf, shortNameOf, timeOf } from "./inspection.ts";
import { rejectHostAccess } from "./limits.ts";
import type { Model, Port } from "./model.ts";
import { formatModel } from "./model-text.ts";
import { describeTrees, liveCopiesOf } from "./mount-warnings.ts";
import type { Network } from "./networks.ts";
import { holderOf, otherContainers } from "./other-containers.ts";
import { describeCopy, ownCopy, type Site } from "./own-copy.ts";
import { partNames } from "./part-names.ts";
import { describeMovedPorts, movePorts, publishedBy } from "./ports.ts";
import { type CopierOptions, createPrivateVolumes } from "./private-volumes.ts";
import type { ComposeProject } from "./read-project.ts";
import { formatWithoutSecrets } from "./secrets.ts";
import { type DiskMount, ServiceDisks } from "./service-disks.ts";
import { rejectUnconfined } from "./traefik.ts";

/**
 * The cluster runs its own copy of the user's Compose project. These are the facts about that copy that
 * `docker inspect` does not report. A stored format; absent in clusters that Steppe 0.3.0 created.
 */
export interface CopyFacts {
  /** The IP addresses of all containers, on all networks. */
  readonly addresses: readonly string[];
  /** The user's paths that the services write to unasked. Only in the clusters of Steppe 0.5.0 and earlier. */
  readonly sharedByDefault?: readonly string[];
  /** The source paths of single-file mounts that are redirected to a volume of the cluster (mode `copy` or `empty`). */
  readonly privateFiles: readonly string[];
  readonly copy?: ComposeCopy;
  /** The name in `-compose-mounts` of each mount of a part of such a volume, by its source path. */
  readonly partNames?: Readonly<Record<string, string>>;
}

/** The settings and callbacks that the cluster provides while it creates its copy of the Compose project. */
export interface Host extends CopierOptions {
  readonly pinsNames: boolean;
  readonly networks: readonly Network[];
  /** Where to save the copy's Compose file, which the user's own `docker compose` commands read. */
  readonly file: string;
  warn(text: string): void;
  /** Called after the containers and their volumes are created, and before the containers start. */
  beforeStart(): Promise<void>;
}

type Progress = Pick<ClusterOptions, "onProgress" | "signal">;

const NO_FACTS: CopyFacts = { addresses: [], privateFiles: [] };
const POLL_MS = 250;
const PROGRESS_EVERY_MS = 5_000;
/** Starting is retried, because another cluster may take a port after it was found to be free. */
const PORT_ATTEMPTS = 3;
const LAST_LINES = 10;

/** @internal */
export class RunningProject {
  services: readonly ComposeService[];
  facts: CopyFacts;
  readonly #project: ClusterProject;
  /**
   * The last known address, by container name. In a cluster that Steppe 0.3.0 created, Docker reports no address for a
   * stopped replica.
   */
  readonly #addresses = new Map<string, string>();

  constructor(project: ClusterProject, services: readonly ComposeService[], facts: CopyFacts = NO_FACTS) {
    this.#project = project;
    this.services = services;
    this.facts = facts;
  }

  /** Resolves once each container runs and passes its health check, or has completed. */
  async create(project: ComposeProject, host: Host): Promise<void> {
    const { model, trees } = project;
    const { pinsNames, networks, signal, onProgress, warn } = host;
    const { composeName: name, name: cluster } = this.#project;
    const [mounts, others] = [hostMounts(model), await otherContainers(cluster)];
    for (const text of [...networks.flatMap((it) => it.differences), ...describeTrees(trees, mounts, others)])
      warn(text);
    const volumes = await createPrivateVolumes(trees, mounts, this.#project, host);
    const copy = { name, file: host.file, original: model.name };
    this.facts = { ...this.facts, privateFiles: volumes.files, partNames: partNames(project, volumes), copy };
    onProgress?.(`Starting the Compose services ${this.services.map((it) => it.name).join(", ")}`);
    onProgress?.(`  ${describeCopy(model, name, pinsNames, volumes.names.size > 0)}`);
    const ports = Object.values(model.services).flatMap((it) => it.ports ?? []);
    for (let attempt = 1; ; attempt++) {
      const movedPorts = await movePorts(ports, await otherContainers(cluster));
      rejectHostAccess(model, movedPorts.keys());
      this.services = project.services.map((it) => inCopy(it, model, movedPorts, liveCopiesOf(it.name, trees, others)));
      const failure = await this.#up(project, { name, cluster, networks, volumes, movedPorts, pinsNames }, host);
      if (failure === undefined) break;
      signal?.throwIfAborted();
      if (attempt === PORT_ATTEMPTS || !/already (allocated|in use)/.test(failure.message))
        throw await this.#explain(failure.message, (await this.#inspect()).filter(hasFailed));
      await this.#project.reportStopping(this.#project.removeComposeContainers(), onProgress);
    }
    for (const text of this.services.flatMap(describeMovedPorts)) warn(text);
    const ready = await this.#untilReady(host);
    const isPinned = (service: string): boolean =>
      pinsNames && !this.services.some((it) => it.name === service && it.completes);
    for (const { service } of ready.filter((it) => it.state === "completed" && it.address && isPinned(it.service)))
      warn(
        `The Compose service ${service} has exited, but its names still resolve. For Docker's own DNS, pass -compose-dns docker.`,
      );
  }

  /** Starts the existing containers. Compose needs no file, since it reads the dependency order from their labels. */
  async start(progress: Progress): Promise<void> {
    await this.#rejectSecondWriter();
    progress.onProgress?.("Starting the Compose services");
    await compose([`--project-name=${this.#project.composeName}`, "start"], progress);
    await this.#untilReady(progress);
  }

  async stop(): Promise<void> {
    const ids = await this.#project.composeContainers();
    if (ids.length > 0) await dockerWith(LONG, "stop", ...ids);
  }

  /** Sorted by name. */
  async containers(): Promise<ComposeContainer[]> {
    return this.#describe(await this.#inspect());
  }

  async disks(): Promise<ServiceDisks> {
    const all = await this.#inspect();
    const backingOf = await readMounts(all.flatMap(({ Mounts }) => Mounts));
    const diskMount = (mount: EngineMount): DiskMount[] => {
      const backing = backingOf(mount);
      const isPrivateFile = this.facts.privateFiles.includes(mount.Source);
      const kind = backing?.isVolume ? (isPrivateFile ? "file" : "directory") : backing && dataAt(backing.path);
      if (!backing || !kind) return [];
      const part = backing.isVolume ? posix.relative(backing.path, mount.Source) : "";
      const name = own(this.facts.partNames, mount.Source);
      return [{ ...backing, part, name, target: mount.Destination, isWritable: mount.RW, isFile: kind === "file" }];
    };
    const users = this.#describe(all).map(({ service, machine, state }, n) => {
      const container = all[n] as Inspection;
      return {
        name: shortNameOf(container),
        machine,
        pid: container.State.Pid,
        isUp: isLive(state),
        completes: this.services.some((it) => it.name === service && it.completes),
        hasCompleted: state === "completed",
        mounts: container.Mounts.flatMap(diskMount),
      };
    });
    return new ServiceDisks(users);
  }

  /** The container address and port to which Docker forwards this TCP port of the host. */
  async behindPort(hostPort: number): Promise<{ address: string; port: number } | undefined> {
    const all = await this.#inspect();
    const found = this.#describe(all).flatMap(({ address }, n) =>
      Object.entries(all[n]?.NetworkSettings.Ports ?? {}).flatMap(([port, bindings]) =>
        address && port.endsWith("/tcp") && bindings?.some((it) => Number(it.HostPort) === hostPort)
          ? { address, port: Number.parseInt(port, 10) }
          : [],
      ),
    );
    return found[0];
  }

  /** The IP address of one container of the service named `host`. */
  async addressOf(host: string): Promise<string | undefined> {
    const service = this.services.find(({ name }) => name === host);
    if (service === undefined) return undefined;
    const known = service.replicas === 1 ? this.#addresses.get(`${this.#project.composeName}-${host}-1`) : undefined;
    return known ?? (await this.containers()).find((it) => it.service === host && it.state === "running")?.address;
  }

  async output(container: string, lines: number): Promise<string> {
    const names = await this.#project.composeContainers();
    if (!names.includes(container))
      throw new Error(`unknown Compose container ${container}: expected one of ${names.join(", ")}`);
    return await lastOutput(container, lines);
  }

  /** Writes the output of each container as `db-1.log`. */
  async saveLogs(folder: string): Promise<void> {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    await onEach(await this.#inspect(), (it) => writeLog(it.Id, join(folder, `${shortNameOf(it)}.log`)));
  }

  /** Creates and starts the containers. Rejects if creation fails, but resolves with the error if starting fails. */
  async #up(project: ComposeProject, site: Site, host: Host): Promise<Error | undefined> {
    const { model, directory } = project;
    const { signal, onProgress } = host;
    const reported = new Set<string>();
    const onLine = (line: string): void => {
      const [, name, action] = /(\S+)\s+(Building|Pulling|Waiting)\s*$/.exec(line.replace(`${site.name}-`, "")) ?? [];
      const text = `  ${action === "Waiting" ? "Waiting for" : action} ${name}`;
      if (action !== undefined && !reported.has(text)) onProgress?.(text);
      reported.add(text);
    };
    const up = (number: number, ...rest: readonly string[]): Promise<string> => {
      const args = [
        `--project-name=${site.name}`,
        `--project-directory=${directory}`,
        "--file=-",
        "up",
        "--no-recreate",
      ];
      const copy = ownCopy(model, this.services, site, number);
      // The file may still have secrets that Steppe does not recognize.
      writeFileSync(host.file, formatWithoutSecrets(copy as Model), { mode: 0o600 });
      return compose([...args, ...rest], { cwd: directory, input: formatModel(copy), signal, onLine });
    };
    const last = Math.max(1, ...this.services.map(({ replicas }) => replicas));
    // Services with one replica are created last, so that their `links` find all replicas of the scaled services.
    for (let number = 1; number < last; number++)
      await up(number, "--no-start", "--", ...this.services.flatMap((it) => (it.replicas > number ? it.name : [])));
    await up(last, "--no-start");
    if (!project.sharesEngine) await rejectUnconfined(model, site.name);
    await host.beforeStart();
    return await up(last, "--detach").then(
      () => undefined,
      (error: Error) => error,
    );
  }

  async #rejectSecondWriter(): Promise<void> {
    for (const path of this.facts.sharedByDefault ?? []) {
      const holder = holderOf(path, await otherContainers(this.#project.name));
      if (holder === undefined) continue;
      throw new Error(
        `the cluster's Compose services would write to ${path}, which the container ${holder} has mounted: stop that container, or start a new cluster, which gets a copy`,
      );
    }
  }

  /**
   * Polls instead of using `up --wait`, which fails if a container runs to completion, as a migration does. The first
   * poll is delayed too, so that a service that exits at once is not taken for running.
   */
  async #untilReady({ signal, onProgress }: Progress): Promise<ComposeContainer[]> {
    for (let reportedMs = performance.now(); ; ) {
      await sleep(POLL_MS, undefined, { signal });
      const all = await this.#inspect();
      const failed = all.filter(hasFailed);
      if (failed.length > 0) throw await this.#explain("a Compose service did not come up", failed);
      const containers = this.#describe(all);
      const awaited = containers.find((it) => it.state !== "completed" && containerProblem(it) !== undefined);
      if (awaited === undefined) return containers;
      if (performance.now() - reportedMs < PROGRESS_EVERY_MS) continue;
      reportedMs = performance.now();
      onProgress?.(`Waiting for the service ${awaited.service}, which ${containerProblem(awaited)}`);
    }
  }

  async #explain(message: string, failed: readonly Inspection[]): Promise<Error> {
    const details = failed.map(async (it) => {
      const { Status, ExitCode } = it.State;
      const what = Status === "running" ? "is unhealthy" : `has exited with code ${ExitCode}`;
      const lines = (await lastOutput(it.Id, LAST_LINES)).trimEnd();
      return `${shortNameOf(it)} ${what}${lines && `. Its last output:\n${lines.replace(/^/gm, "  ")}`}`;
    });
    const services = this.services.filter(({ name }) => failed.some((it) => serviceOf(it) === name));
    return new Error([message, ...(await Promise.all(details)), ...liveCopyHints(services)].join("\n"));
  }

  #describe(all: readonly Inspection[]): ComposeContainer[] {
    const network = this.#project.name;
    return all.map((container) => {
      const { State, Config, HostConfig } = container;
      const name = container.Name.slice(1);
      const service = serviceOf(container);
      const owner = all.find(({ Id }) => HostConfig.NetworkMode === `container:${Id}`) ?? container;
      const [, first] =
        Object.entries(owner.NetworkSettings.Networks ?? {}).find(([it]) => isEmulated(it, network)) ?? [];
      const address = first?.IPAddress || first?.IPAMConfig?.IPv4Address || this.#addresses.get(name);
      if (address !== undefined) this.#addresses.set(name, address);
      const exposed = Object.keys(Config.ExposedPorts ?? {}).filter((it) => it.endsWith("/tcp"));
      const [lowest] = exposed.map((it) => Number.parseInt(it, 10)).sort((a, b) => a - b);
      return {
        name,
        service,
        machine: joinedMachine(Config.Labels, network, name),
        state: State.Status === "exited" && State.ExitCode === 0 ? "completed" : State.Status,
        health: State.Health?.Status,
        restarts: container.RestartCount,
        startedAt: timeOf(State.StartedAt),
        exitedAt: timeOf(State.FinishedAt),
        address,
        port: this.services.find((it) => it.name === service)?.port ?? lowest,
      };
    });
  }

  async #inspect(): Promise<Inspection[]> {
    const { compare } = new Intl.Collator("en", { numeric: true });
    const ids = await this.#project.composeContainers();
    const all = await inspectAll<Inspection>(ids);
    return all.filter((it) => !isOneOff(it.Config.Labels)).sort((a, b) => compare(a.Name, b.Name));
  }
}

function inCopy(
  service: ComposeService,
  { services }: Model,
  movedPorts: ReadonlyMap<Port, number>,
  liveCopies: readonly string[],
): ComposeService {
  return {
    ...service,
    ...publishedBy(own(services, service.name) ?? {}, movedPorts),
    ...(liveCopies.length > 0 && { liveCopies }),
  };
}
