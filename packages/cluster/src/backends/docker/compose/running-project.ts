// The cluster's copy of a Compose project in the engine. Faults reach its containers as joined ones.

import { closeSync, mkdirSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { own } from "@steppe/model";
import type { Disk } from "../../../disks/disks.ts";
import { type ComposeContainer, type ComposeService, containerProblem } from "../../../faults/compose-services.ts";
import { dockerWith, inspectAll, LONG, streamDocker } from "../../../host/docker.ts";
import { freePort, isPortFree } from "../../../host/ports.ts";
import { onEach } from "../../../process.ts";
import type { ClusterOptions } from "../../../topology/options.ts";
import { joinedMachine } from "../emulator/protocol.ts";
import type { Project } from "../project.ts";
import { compose } from "./command.ts";
import { ownCopy, type Site } from "./own-copy.ts";
import type { ComposeProject } from "./read-project.ts";

interface Inspection {
  readonly Id: string;
  readonly Name: string;
  readonly RestartCount: number;
  readonly State: {
    readonly Status: string;
    readonly ExitCode: number;
    readonly StartedAt: string;
    readonly FinishedAt: string;
    readonly Health?: { readonly Status: string };
  };
  readonly Config: { readonly Labels: Readonly<Record<string, string>>; readonly ExposedPorts?: object | null };
  readonly HostConfig: { readonly NetworkMode: string };
  readonly Mounts: readonly { readonly Type: string; readonly Source: string; readonly Destination: string }[];
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> | null };
}

export interface Volumes {
  /** Those that one machine has to itself. */
  readonly disks: readonly (Disk & { readonly isRunning: boolean })[];
  /** The others, such as `/data of db-1`. */
  readonly shared: readonly string[];
}

type Progress = Pick<ClusterOptions, "onProgress" | "signal">;

const POLL_MS = 250;
const PROGRESS_EVERY_MS = 5_000;
/** Another run may take a port between the test and its use. */
const PORT_ATTEMPTS = 3;
/** A service may exit a few times until another is up, which is what its restart policy is for. */
const RESTARTS_MAX = 8;
const LAST_LINES = 10;

/** @internal */
export class RunningProject {
  services: readonly ComposeService[];
  readonly #project: Project;
  /** By container. One that is down has none in the engine. */
  readonly #addresses = new Map<string, string>();

  constructor(project: Project, services: readonly ComposeService[]) {
    this.#project = project;
    this.services = services;
  }

  /** Resolves once each container runs and passes its health check, or has completed. `beforeStart` sees the volumes exist. */
  async create(
    { model, directory }: ComposeProject,
    address: Site["address"],
    progress: Progress,
    beforeStart?: () => Promise<void>,
  ): Promise<void> {
    const { signal, onProgress } = progress;
    const site = { name: this.#project.composeName, network: this.#project.name, address };
    onProgress?.(`Starting the Compose services ${this.services.map(({ name }) => name).join(", ")}`);
    const told = new Set<string>();
    const onLine = (line: string): void => {
      const [, name, action] = /(\S+)\s+(Building|Pulling|Waiting)\s*$/.exec(line.replace(`${site.name}-`, "")) ?? [];
      const text = `  ${action === "Waiting" ? "Waiting for" : action} ${name}`;
      if (action !== undefined && !told.has(text)) onProgress?.(text);
      told.add(text);
    };
    const args = [`--project-name=${site.name}`, `--project-directory=${directory}`, "--file=-", "up"];
    for (let attempt = 1; ; attempt++) {
      this.services = await withFreePorts(this.services);
      const input = JSON.stringify(ownCopy(model, this.services, site));
      const up = (flag: string) => compose([...args, flag], { cwd: directory, input, signal, onLine });
      if (beforeStart !== undefined) await up("--no-start").then(beforeStart);
      const failure = await up("--detach").then(
        () => undefined,
        (error: Error) => error,
      );
      if (failure === undefined) return await this.#untilReady(progress);
      signal?.throwIfAborted();
      if (attempt === PORT_ATTEMPTS || !/already (allocated|in use)/.test(failure.message))
        throw await this.#explain(failure.message, (await this.#inspect()).filter(hasFailed));
      await this.#project.removeComposeContainers();
    }
  }

  /** Compose finds their order in the containers' labels. */
  async start(progress: Progress): Promise<void> {
    progress.onProgress?.("Starting the Compose services");
    await compose([`--project-name=${this.#project.composeName}`, "start"], progress);
    await this.#untilReady(progress);
  }

  async stop(): Promise<void> {
    const ids = await this.#project.composeContainers();
    if (ids.length > 0) await dockerWith(LONG, "stop", ...ids);
  }

  /** In the order of their names. */
  async containers(): Promise<ComposeContainer[]> {
    return this.#describe(await this.#inspect());
  }

  /** A container that has completed, such as one that prepares a volume, does not count as sharing it. */
  async volumes(): Promise<Volumes> {
    const all = await this.#inspect();
    const uses = this.#describe(all).flatMap(({ service, machine, state }, n) => {
      const container = all[n] as Inspection;
      const completes = this.services.some((it) => it.name === service && it.completes);
      const volumes = completes ? [] : container.Mounts.filter(({ Type }) => Type === "volume");
      const isRunning = state === "running" || state === "paused" || state === "restarting";
      return volumes.map((it) => ({ machine, path: it.Source, prefix: it.Destination, isRunning, container }));
    });
    const isShared = ({ path, container }: (typeof uses)[number]): boolean =>
      uses.some((it) => it.path === path && it.container !== container);
    return {
      disks: uses.flatMap((it) => {
        const { machine, path, prefix, isRunning } = it;
        const isFirst = uses.find((other) => other.path === path) === it;
        return machine !== undefined && isFirst && !isShared(it)
          ? { machine, path, prefix, isNode: false, isRunning }
          : [];
      }),
      shared: uses.flatMap((it) =>
        it.machine && isShared(it) ? `${it.prefix} of ${this.#shortName(it.container)}` : [],
      ),
    };
  }

  /** Of one of the containers that this name stands for on the cluster's network. */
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
    await onEach(await this.#inspect(), (it) => writeLog(it.Id, join(folder, `${this.#shortName(it)}.log`)));
  }

  /** `up --wait` would reject a container that completes, such as a migration. */
  async #untilReady({ signal, onProgress }: Progress): Promise<void> {
    for (let toldMs = performance.now(); ; await sleep(POLL_MS, undefined, { signal })) {
      const all = await this.#inspect();
      const failed = all.filter(hasFailed);
      if (failed.length > 0) throw await this.#explain("a Compose service did not come up", failed);
      const awaited = this.#describe(all).find((it) => it.state !== "completed" && containerProblem(it) !== undefined);
      if (awaited === undefined) return;
      if (performance.now() - toldMs < PROGRESS_EVERY_MS) continue;
      toldMs = performance.now();
      onProgress?.(`Waiting for the service ${awaited.service}, which ${containerProblem(awaited)}`);
    }
  }

  async #explain(message: string, failed: readonly Inspection[]): Promise<Error> {
    const details = failed.map(async (it) => {
      const { Status, ExitCode } = it.State;
      const what = Status === "running" ? "is unhealthy" : `has exited with code ${ExitCode}`;
      const lines = (await lastOutput(it.Id, LAST_LINES)).trimEnd();
      return `${this.#shortName(it)} ${what}${lines && `. Its last output:\n${lines.replace(/^/gm, "  ")}`}`;
    });
    return new Error([message, ...(await Promise.all(details))].join("\n"));
  }

  #describe(all: readonly Inspection[]): ComposeContainer[] {
    const network = this.#project.name;
    return all.map((container) => {
      const { State, Config, HostConfig } = container;
      const name = container.Name.slice(1);
      const service = Config.Labels["com.docker.compose.service"] ?? "";
      const owner = all.find(({ Id }) => HostConfig.NetworkMode === `container:${Id}`) ?? container;
      const address = own(owner.NetworkSettings.Networks ?? {}, network)?.IPAddress || this.#addresses.get(name);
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

  #shortName({ Name }: Inspection): string {
    return Name.slice(`/${this.#project.composeName}-`.length);
  }

  async #inspect(): Promise<Inspection[]> {
    const { compare } = new Intl.Collator("en", { numeric: true });
    const ids = await this.#project.composeContainers();
    return (await inspectAll<Inspection>(ids)).sort((a, b) => compare(a.Name, b.Name));
  }
}

function hasFailed({ State: { Status, ExitCode, Health }, RestartCount }: Inspection): boolean {
  if (Status === "running") return Health?.Status === "unhealthy";
  return Status === "restarting" ? RestartCount >= RESTARTS_MAX : Status !== "created" && ExitCode !== 0;
}

async function withFreePorts(services: readonly ComposeService[]): Promise<ComposeService[]> {
  const move = async ({ wanted }: { readonly wanted: number }) => ({
    wanted,
    actual: (await isPortFree(wanted)) ? wanted : await freePort(),
  });
  const moved: ComposeService[] = [];
  for (const service of services) {
    const published = [];
    for (const port of service.published) published.push(await move(port));
    moved.push({ ...service, published });
  }
  return moved;
}

/** The engine gives the year 1 for what has not happened. */
function timeOf(text: string): string | undefined {
  return Date.parse(text) > 0 ? new Date(text).toISOString() : undefined;
}

async function lastOutput(container: string, lines: number): Promise<string> {
  const chunks: Buffer[] = [];
  await streamDocker({}, ["logs", `--tail=${lines}`, container], ({ stdout, stderr }) => {
    for (const stream of [stdout, stderr]) stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  });
  return Buffer.concat(chunks).toString();
}

async function writeLog(container: string, path: string): Promise<void> {
  const file = openSync(path, "w", 0o600);
  await streamDocker({}, ["logs", "--timestamps", container], ({ stdout, stderr }) => {
    for (const stream of [stdout, stderr]) stream.on("data", (piece: Buffer) => writeSync(file, piece));
  }).finally(() => closeSync(file));
}
