// What a run's commands may ask of Docker: to read, and to change what the cluster or a command has created.
import { statSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { type ComposeCopy, isOneOff } from "@steppe/cluster";
import { containerVariable } from "./compose.ts";
import type { Engine } from "./engine.ts";
import { PROJECT, SERVICE } from "./original-project.ts";

export class Refusal extends Error {}

interface Scope {
  /** The name of the cluster's network. Each object of the cluster has a label whose value starts with it. */
  readonly cluster: string;
  readonly copy: ComposeCopy;
  /** The names of the user's own project. */
  readonly originals: readonly string[];
  /** The guard's own socket. */
  readonly socket: string;
}

/** What the rules read of a container, volume or network, or of a request to create or connect one. */
interface DockerObject {
  readonly Name?: string;
  Labels?: Readonly<Record<string, string>>;
  readonly Config?: DockerObject;
  readonly Container?: string;
  readonly DriverOpts?: Readonly<Record<string, string>>;
  readonly HostConfig?: HostConfig;
  readonly NetworkingConfig?: { readonly EndpointsConfig?: Readonly<Record<string, { IPAMConfig?: unknown }>> };
}

interface HostConfig extends Partial<Record<(typeof MODES)[number], string>> {
  readonly VolumesFrom?: readonly string[];
  readonly Links?: readonly string[];
  readonly Binds?: readonly string[];
  readonly Mounts?: readonly Mount[];
}

interface Mount {
  readonly Type: string;
  readonly Source?: string | undefined;
  readonly ReadOnly?: boolean;
  readonly VolumeOptions?: { readonly DriverConfig?: { readonly Options?: DockerObject["DriverOpts"] } };
}

/** Marks what a command has created, in this run or an earlier one. */
const CREATED = "steppe.created_by_command";
const MODES = ["NetworkMode", "PidMode", "IpcMode"] as const;
const STREAMS = /^POST \/(containers\/[^/]+\/attach|exec\/[^/]+\/start|session|grpc)$/;
const CHANGES = [
  /^POST \/containers\/[^/]+\/(start|stop|restart|kill|pause|unpause|wait|resize|exec|update|rename)$/,
  /^(PUT \/containers\/[^/]+\/archive|DELETE \/(containers|volumes|networks)\/[^/]+)$/,
  /^POST \/((containers|volumes|networks|images)\/create|networks\/[^/]+\/(dis)?connect|exec\/[^/]+\/resize)$/,
  /^POST \/(build|build\/cancel|auth)$/,
];
/** The settings of a container, as `Name=value`, that change nothing outside it, or whose objects are checked by name. */
const CONFINED = [
  /^(Binds|Mounts|VolumesFrom|Links|NetworkMode)=|^(Pid|Ipc)Mode=container:|Mode=(private|shareable|none)$|^\w+=\{\}$/,
  /^(Cpu|NanoCpus|Memory|Blkio|Oom|PidsLimit|Ulimits|ShmSize|Tmpfs|Readonly|Masked|CapDrop|GroupAdd|Sysctls|Dns)/,
  /^(ExtraHosts|PortBindings|PublishAllPorts|AutoRemove|Init|RestartPolicy|LogConfig|ConsoleSize|ContainerIDFile)=/,
  /^CapAdd=(NET_\w+|SYS_(PTRACE|NICE)|IPC_LOCK|CHOWN|SET[UG]ID|KILL)$|^SecurityOpt=no-new-privileges/,
];
/** These hold the engine's socket, which a read-only mount leaves usable. */
const ABOVE_SOCKET = /^(\/var)?(\/run)?\/?$/;

export class EngineRules {
  readonly #scope: Scope;
  readonly #engine: Engine;

  constructor(scope: Scope, engine: Engine) {
    this.#scope = scope;
    this.#engine = engine;
  }

  /** Rejects with a `Refusal` unless the request is safe. If it has read the body, it resolves with the one to send. */
  async check(request: IncomingMessage): Promise<string | undefined> {
    const { pathname, searchParams } = new URL(`http://docker${request.url}`);
    const path = decodeURIComponent(pathname).replace(/^\/v[\d.]+/, "");
    const query = (name: string): string => searchParams.get(name) ?? "";
    const route = `${request.method} ${path}`;
    const isRead = /^(GET|HEAD) /.test(route);
    if (!STREAMS.test(route) && (request.headers.upgrade || !(isRead || CHANGES.some((it) => it.test(route)))))
      throw new Refusal(`Docker's ${route} may change more than the cluster: run it outside the scenario`);
    this.#rejectOriginal((it) => query("filters").includes(`"${PROJECT}=${it}"`));
    if (route === "POST /build") await this.#checkContainer({ HostConfig: { NetworkMode: query("networkmode") } });
    const [, kind, name = "", action] = /^\/(container|volume|network)s\/([^/]+)\/?(.*)/.exec(path) ?? [];
    if (kind === undefined || route === "GET /containers/json") return undefined;
    const isCreation = request.method === "POST" && name === "create" && action === "";
    if (!isCreation) await this.#requireOwn(kind, name, isRead);
    if (!isCreation && (isRead || !action?.endsWith("connect"))) return undefined;
    const body = (await json(request)) as DockerObject;
    if (isCreation) await this.#checkCreation(kind, body);
    else await this.#requireOwn("container", body.Container ?? "");
    return JSON.stringify(body);
  }

  /** The engine resolves the name, which may be the start of an ID. Resolves with whether the object exists. */
  async #requireOwn(kind: string, name: string, isRead = false): Promise<boolean> {
    const path = `/${kind}s/${encodeURIComponent(name.replace(/^\//, ""))}${kind === "container" ? "/json" : ""}`;
    const found = await this.#engine<DockerObject>(path);
    if (found === undefined) return false;
    const labels = (found.Config ?? found).Labels ?? {};
    const shown = found.Name?.replace(/^\//, "") ?? name;
    if (CREATED in labels || Object.values(labels).some((it) => it.startsWith(this.#scope.cluster))) return true;
    // Even a read of the user's project is refused, since a check would pass on the wrong service.
    if (this.#scope.originals.includes(labels[PROJECT] ?? "")) {
      const service = labels[SERVICE];
      const remedy = service
        ? `for the copy's, use $${containerVariable(`${service}-1`)} or \`docker compose exec ${service}\``
        : "for the copy's, use docker compose without -f and -p";
      throw new Refusal(`${shown} is a ${kind} of your own Compose project: ${remedy}`);
    }
    if (isRead || (kind === "network" && /^(bridge|host|none)$/.test(shown))) return true;
    throw new Refusal(`the ${kind} ${shown} belongs neither to the cluster nor to a command: create one in a step`);
  }

  #rejectOriginal(isNamed: (project: string) => unknown): void {
    const project = this.#scope.originals.find(isNamed);
    if (project === undefined) return;
    throw new Refusal(
      `${project} is your own Compose project: without -p, and with the COMPOSE_PROJECT_NAME that Steppe sets, docker compose acts on the copy`,
    );
  }

  async #checkCreation(kind: string, body: DockerObject): Promise<void> {
    const { Name, Labels, DriverOpts } = body;
    body.Labels = { ...Labels, [CREATED]: "true" };
    if (kind === "container") return await this.#checkContainer(body);
    if (Name) await this.#requireOwn(kind, Name);
    // The user's next `docker compose up` would adopt it.
    this.#rejectOriginal((it) => Labels?.[PROJECT] === it || Name?.startsWith(`${it}_`));
    if (isOnDevice(DriverOpts)) throw new Refusal(`a volume on ${DriverOpts?.device} may hold your own files`);
  }

  async #checkContainer({ Labels = {}, HostConfig, NetworkingConfig }: DockerObject): Promise<void> {
    const [{ copy }, host] = [this.#scope, HostConfig ?? {}];
    const endpoints = NetworkingConfig?.EndpointsConfig ?? {};
    // A container inherits the project's label from an image that Compose has built, but not the label of the files.
    const files = Labels[`${PROJECT}.config_files`];
    if (files !== undefined && Labels[PROJECT] === copy.name) {
      if (files !== copy.file)
        throw new Refusal(
          `${Labels[SERVICE]} would be created from ${files}, with your own mounts and outside the faults: run docker compose without -f, or give another project its own name with -p`,
        );
      if (!isOneOff(Labels))
        throw new Refusal(
          "the copy's containers cannot be replaced or scaled: use docker compose stop, start or restart",
        );
      // The service's own container has its fixed address.
      for (const it of Object.values(endpoints)) delete it?.IPAMConfig;
    }
    const sharing = MODES.flatMap((it) => /^container:(.+)/.exec(host[it] ?? "")?.[1] ?? []);
    for (const it of [...sharing, ...(host.VolumesFrom ?? []), ...(host.Links ?? [])])
      await this.#requireOwn("container", it.replace(/:.*/, ""));
    for (const it of new Set([host.NetworkMode, ...Object.keys(endpoints)]))
      if (it && !/^(default$|container:)/.test(it)) await this.#requireOwn("network", it);
    await this.#checkReach(host);
    // Docker would create a missing volume without the mark.
    for (const { Type, Source: Name } of mountsOf(host)) {
      if (Type !== "volume" || !Name || (await this.#requireOwn("volume", Name))) continue;
      const volume = { Name };
      await this.#checkCreation("volume", volume);
      await this.#engine("/volumes/create", volume);
    }
  }

  /** A container reaches no further into this machine than the copy's do, by the user's own Compose file and choices. */
  async #checkReach(host: HostConfig): Promise<void> {
    const wanted = reachOf(host, this.#scope.socket);
    if (wanted.length === 0) return;
    const filters = encodeURIComponent(JSON.stringify({ label: [`${PROJECT}=${this.#scope.copy.name}`] }));
    const granted: string[] = [];
    for (const { Id } of (await this.#engine<{ Id: string }[]>(`/containers/json?all=1&filters=${filters}`)) ?? [])
      granted.push(...reachOf((await this.#engine<DockerObject>(`/containers/${Id}/json`))?.HostConfig ?? {}));
    const excess = wanted.find((it) => !granted.includes(it));
    if (excess === undefined) return;
    throw new Refusal(
      `a container with ${excess.slice(0, 200)} could change your own data: use volumes, read-only mounts of files that exist, or what a service of the project has`,
    );
  }
}

/** The ways in which a container could change this machine, in words. */
function reachOf(host: HostConfig, guardSocket?: string): string[] {
  const mounts = mountsOf(host).flatMap(({ Type, Source = "", ReadOnly, VolumeOptions }) => {
    const options = VolumeOptions?.DriverConfig?.Options;
    if (isOnDevice(options)) return `a volume on ${options?.device}`;
    if (["volume", "tmpfs", "image"].includes(Type) || Source === guardSocket) return [];
    return ReadOnly && holdsOnlyFiles(Source) ? [] : `a ${ReadOnly ? "" : "writable "}mount of ${Source}`;
  });
  const settings = Object.entries(host).flatMap(([name, values]) =>
    [values].flat().flatMap((it) => (it ? `${name}=${JSON.stringify(it).replace(/"(CAP_)?/g, "")}` : [])),
  );
  return [...mounts, ...settings.filter((it) => !CONFINED.some((safe) => safe.test(it)))];
}

function mountsOf({ Mounts, Binds }: HostConfig): Mount[] {
  const bound = (Binds ?? []).flatMap((bind): Mount[] => {
    const [Source = "", target, options = ""] = bind.split(":");
    const Type = Source.includes("/") ? "bind" : "volume";
    return target === undefined ? [] : [{ Type, Source, ReadOnly: options.split(",").includes("ro") }];
  });
  return [...(Mounts ?? []), ...bound];
}

/** Docker would create a missing path among the user's files. */
function holdsOnlyFiles(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.isFile() || stats.isDirectory()) && !ABOVE_SOCKET.test(path);
}

function isOnDevice(options: DockerObject["DriverOpts"]): boolean {
  return options?.device !== undefined && options.type !== "tmpfs";
}
