// Applies `crash` and `freeze` to the user's containers that have joined a region through their labels
// (`JOINED_LABELS`), and `stop` to those of Compose services.
//
// 1. No fault deletes a container. A kill would delete a container started with `--rm`, so a crash pauses such a
//    container, and kills it only as part of the restart that ends the crash, if Docker can restart it safely.
// 2. A published port that Docker chose changes at a restart. This process then forwards the old port to the new one.
// 3. Each outage (a crash, stop or freeze) is first recorded in the cluster's directory, so that a process that takes
//    over or removes the cluster can restore the container.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { createMutex } from "@steppe/concurrency";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import type { Joined, JoinedContainer, Outage } from "../../faults/joined.ts";
import type { Shutdown } from "../../faults/shutdown.ts";
import { hasManifest, readManifest, reserveEntry } from "../../folder/manifest.ts";
import {
  docker,
  dockerWith,
  inspectAll,
  isLive,
  KILLED_CODE,
  LONG,
  listContainers,
  pauseContainer,
} from "../../host/docker.ts";
import { readJson } from "../../host/files.ts";
import { PortForwards } from "../../jobs/port-forwards.ts";
import { onEach } from "../../process.ts";
import type { Running } from "../../running.ts";
import { INSTRUMENT_LABEL, isEmulated, JOINED_LABELS, joinedMachine } from "./emulator/protocol.ts";

const FILE = "joined-containers.json";
/** Docker's defaults. */
const STOP_SIGNAL = "SIGTERM";
const GRACE_SECONDS = 10;

type Ports = Readonly<Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[] | null>>;

interface Inspection {
  readonly Id: string;
  readonly Name: string;
  readonly Created: string;
  readonly State: { readonly Status: string; readonly ExitCode: number };
  readonly Config: {
    readonly Labels: Readonly<Record<string, string>>;
    readonly StopSignal?: string;
    /** In seconds. */
    readonly StopTimeout?: number;
  };
  readonly HostConfig: { readonly AutoRemove: boolean };
  readonly NetworkSettings: { readonly Ports: Ports | null; readonly Networks: object | null };
}

/** The outage of a container, and the ports that the container published before it. */
interface Held {
  /** A stop is stored as a crash, because both end with a start. */
  readonly outage: Exclude<Outage, "stopped">;
  readonly ports: Ports;
  /** Set during the grace period of a stop. */
  readonly isStopping?: true;
}
/** The successive host ports of one published container port. The last is the current port. */
type Moved = { readonly host: string; readonly ports: readonly number[] };

/** The contents of `joined-containers.json`. A stored format. */
interface Saved {
  /** The containers that a fault has crashed, stopped or frozen, by container ID. */
  readonly held: readonly [string, Held][];
  /** The published ports that changed at a restart, by container ID and the container's port. */
  readonly moved: readonly [string, Moved][];
}

/** @internal */
export class JoinedContainers implements Joined {
  known: readonly JoinedContainer[] = [];
  /** Called for a crashed container that comes back without a restart. */
  onSurvived = async (_id: string): Promise<void> => {};
  readonly #network: string;
  readonly #folder: string;
  readonly #warn: (text: string) => void;
  readonly #held: Map<string, Held>;
  readonly #moved: Map<string, Moved>;
  /** By container name, until `takeShutdowns`. */
  readonly #shutdowns = new Map<string, Shutdown>();
  readonly #inOrder = createMutex();
  readonly #forwards = new PortForwards((key) => this.#connect(key));

  constructor(network: string, folder: string, warn: (text: string) => void) {
    this.#network = network;
    this.#folder = folder;
    this.#warn = warn;
    const saved = readManifest(folder)?.entries.includes(FILE) ? readJson<Saved>(join(folder, FILE)) : undefined;
    this.#held = new Map(saved?.held);
    this.#moved = new Map(saved?.moved);
  }

  /** Asks Docker for the containers that have joined the cluster, and stores them in `known`. */
  refresh(): Promise<void> {
    return this.#inOrder(async () => void (await this.#list()));
  }

  hold(wanted: () => ReadonlyMap<string, Outage>): Promise<void> {
    return this.#inOrder(async () => {
      const outages = wanted();
      const held = this.#held;
      if (outages.size === 0 && held.size === 0) return;
      const changes = (await this.#list())
        .map((container) => ({ container, outage: outages.get(nameOf(container)) }))
        .filter(
          ({ container, outage }) =>
            held.get(container.Id)?.outage !== stored(outage) || !shows(container, stored(outage)),
        );
      const isStart = ({ container, outage }: (typeof changes)[number]): boolean =>
        held.get(container.Id)?.outage === "crashed" && stored(outage) !== "crashed";
      // Start containers in creation order, since a container may use the network namespace of an earlier one.
      const startInOrder = createMutex();
      await onEach(changes, (it) => {
        const change = (): Promise<void> => this.#change(it.container, it.outage);
        return isStart(it) ? startInOrder(change) : change();
      });
    });
  }

  reserve(names: readonly string[], outage: Outage, until: Promise<void>): Promise<Running> {
    const found = this.#inOrder(async () => {
      const running = (await this.#list()).filter((it) => names.includes(nameOf(it)) && it.State.Status === "running");
      for (const { Id, NetworkSettings } of running)
        if (!this.#held.has(Id)) this.#held.set(Id, { outage: stored(outage), ports: NetworkSettings.Ports ?? {} });
      this.#save();
      return { containers: running.map(({ Id, HostConfig }) => ({ id: Id, needsPause: HostConfig.AutoRemove })) };
    });
    void this.#inOrder(() => until);
    return found;
  }

  takeShutdowns(names: readonly string[]): Shutdown[] {
    const shutdowns = names.flatMap((name) => this.#shutdowns.get(name) ?? []);
    for (const name of names) this.#shutdowns.delete(name);
    return shutdowns;
  }

  async survivors(names: readonly string[]): Promise<string[]> {
    const all = await this.#inOrder(() => this.#list());
    return all.flatMap((it) => (names.includes(nameOf(it)) && it.State.Status === "running" ? nameOf(it) : []));
  }

  /**
   * Resumes forwarding the containers' former host ports to their current ports, when this process takes over the
   * cluster from an earlier process.
   */
  async reopen(): Promise<void> {
    await onEach([...this.#moved.keys()], (key) => this.#forward(key));
  }

  /**
   * Restarts or resumes all containers that faults keep down. A container that cannot start only causes a warning, so
   * that the cluster can still shut down.
   */
  async release(): Promise<void> {
    await this.hold(() => new Map()).catch(({ message }: Error) => this.#warn(message));
  }

  close(): Promise<void> {
    return this.#forwards.close();
  }

  async #change(container: Inspection, outage: Outage | undefined): Promise<void> {
    const { Id: id, State, HostConfig, NetworkSettings } = container;
    const held = this.#held;
    const before = held.get(id);
    let [status, ports] = [State.Status, before?.ports ?? NetworkSettings.Ports ?? {}];
    try {
      if (before?.outage === "crashed" && stored(outage) !== "crashed") {
        // Docker completes a stop even if its caller has died, so a container that still runs is about to exit.
        if (before.isStopping && isLive(status)) {
          await dockerWith(LONG, "stop", id);
          status = "exited";
        }
        // The user may have started the container meanwhile.
        if (status === "paused") await this.#killAndStart(container);
        else if (status !== "running") await docker("start", id);
        const [restarted] = await inspectAll<Inspection>([id]);
        await this.#keepPorts(container, ports, restarted?.NetworkSettings.Ports ?? {});
        [status, ports] = [restarted?.State.Status ?? "removed", restarted?.NetworkSettings.Ports ?? {}];
      }
      if (outage === undefined) {
        if (status === "paused") await docker("unpause", id);
        held.delete(id);
        return this.#save();
      }
      if (outage === "stopped" && isLive(status)) return await this.#stop(container, ports);
      held.set(id, { outage: stored(outage), ports });
      this.#save();
      if (outage === "frozen" || HostConfig.AutoRemove) {
        if (status === "running") await pauseContainer(id);
      } else if (isLive(status)) {
        // Neither command lets the restart policy start the container again.
        await (status === "restarting" ? docker("stop", "-t", "0", id) : docker("kill", id));
      }
    } catch (cause) {
      // The container may have exited, or been removed, at any moment.
      const [now] = await inspectAll<Inspection>([id]);
      if (now === undefined || (outage !== undefined && !isLive(now.State.Status))) return;
      // Forget the outage, so that the failure is reported once, and not by every later operation.
      if (outage === undefined) held.delete(id);
      this.#save();
      const action = outage === undefined ? "brought back" : outage;
      throw new Error(`the container ${nameOf(container)} could not be ${action}: ${(cause as Error).message}`, {
        cause,
      });
    }
  }

  /**
   * `docker stop` uses the signal and grace period that Compose gave the container, and suspends its restart policy.
   */
  async #stop(container: Inspection, ports: Ports): Promise<void> {
    const { Id: id, State, Config } = container;
    this.#held.set(id, { outage: "crashed", ports, isStopping: true });
    this.#save();
    if (State.Status === "paused") await docker("unpause", id);
    const startMs = performance.now();
    await dockerWith(LONG, "stop", id);
    const durationMs = Math.ceil(performance.now() - startMs);
    this.#held.set(id, { outage: "crashed", ports });
    this.#save();
    const [stopped] = await inspectAll<Inspection>([id]);
    // A container that was waiting for its restart policy had no process to signal.
    if (stopped === undefined || State.Status === "restarting") return;
    const { ExitCode: exitCode } = stopped.State;
    const [signal, graceMs] = [Config.StopSignal || STOP_SIGNAL, (Config.StopTimeout ?? GRACE_SECONDS) * 1000];
    const wasKilled = exitCode === KILLED_CODE && durationMs >= graceMs;
    const name = nameOf(container);
    this.#shutdowns.set(name, { container: name, signal, graceMs, durationMs, exitCode, wasKilled });
  }

  /**
   * Uses `docker restart`, which unlike `docker kill` keeps a container started with `--rm`. Before Docker 23, the
   * restart races with the automatic removal.
   */
  async #killAndStart(container: Inspection): Promise<void> {
    const version = (await docker("version", "--format={{.Server.Version}}")).trim();
    if (container.HostConfig.AutoRemove && /^(1\d|20)\./.test(version)) {
      await docker("unpause", container.Id);
      await this.onSurvived(container.Id);
      return this.#warn(
        `${nameOf(container)} was paused, not killed: Docker ${version} can delete a --rm container that it restarts. Use Docker 23 or later, or start the container without --rm.`,
      );
    }
    await docker("restart", "--signal=KILL", container.Id).catch((error: Error) => {
      // Older Docker lacks `--signal`. The fallback sends SIGTERM just before the kill.
      if (!/unknown flag|requires API version/.test(error.message)) throw error;
      return docker("restart", "-t", "0", container.Id);
    });
  }

  async #keepPorts(container: Inspection, before: Ports, after: Ports): Promise<void> {
    for (const [port, bindings] of Object.entries(before)) {
      for (const [index, { HostIp: host, HostPort: former }] of (bindings ?? []).entries()) {
        const current = new Map(Object.entries(after)).get(port)?.[index]?.HostPort;
        // Skip IPv6 bindings, which duplicate the IPv4 bindings.
        if (current === undefined || current === former || host.includes(":")) continue;
        if (!port.endsWith("/tcp")) {
          this.#warn(`After its crash, ${nameOf(container)} publishes ${port} on port ${current}, not ${former}.`);
          continue;
        }
        const key = `${container.Id} ${port} ${index}`;
        const earlier = [...(this.#moved.get(key)?.ports ?? []), Number(former)];
        const others = new Set(earlier.filter((it) => it !== Number(current)));
        this.#moved.set(key, { host, ports: [...others, Number(current)] });
        await this.#forward(key);
      }
    }
  }

  async #forward(key: string): Promise<void> {
    const { host = "", ports = [] } = this.#moved.get(key) ?? {};
    for (const port of ports.slice(0, -1)) {
      await this.#forwards.open(key, port, { host, port }).catch(({ message }: Error) => {
        this.#warn(`A joined container has moved from port ${port} to ${ports.at(-1)} after its crash (${message}).`);
      });
    }
  }

  async #connect(key: string): Promise<Socket> {
    const { host = "", ports = [] } = this.#moved.get(key) ?? {};
    const socket = connect({
      host: host === "0.0.0.0" ? "127.0.0.1" : host,
      port: ports.at(-1) ?? 0,
      allowHalfOpen: true,
    });
    await once(socket, "connect");
    return socket;
  }

  /**
   * The containers that are labelled with this cluster, oldest first. Leaves out those that the user has stopped, and
   * those with `INSTRUMENT_LABEL`, which measure the system under test and are never crashed or frozen.
   */
  async #list(): Promise<Inspection[]> {
    const ids = (await listContainers({ label: [`${JOINED_LABELS.cluster}=${this.#network}`] })).map(({ id }) => id);
    const held = this.#held;
    for (const id of held.keys()) if (!ids.includes(id)) held.delete(id);
    const all = (await inspectAll<Inspection>(ids)).sort((a, b) => Date.parse(a.Created) - Date.parse(b.Created));
    const containers = all.filter(
      ({ Id, State, Config }) => !(INSTRUMENT_LABEL in Config.Labels) && (isLive(State.Status) || held.has(Id)),
    );
    this.known = containers.flatMap((it) => {
      const machine = joinedMachine(it.Config.Labels, this.#network, nameOf(it));
      const isOnNetwork = Object.keys(it.NetworkSettings.Networks ?? {}).some((name) =>
        isEmulated(name, this.#network),
      );
      return machine === undefined ? [] : { name: nameOf(it), machine, isOnNetwork };
    });
    return containers;
  }

  #save(): void {
    const saved: Saved = { held: [...this.#held], moved: [...this.#moved] };
    // A test may have deleted its temporary directory already.
    if (hasManifest(this.#folder))
      writeAtomic(reserveEntry(this.#folder, FILE), JSON.stringify(saved), { mode: 0o666 });
  }
}

function stored<Wanted extends Outage | undefined>(outage: Wanted): Exclude<Wanted, "stopped"> | "crashed" {
  return outage === "stopped" ? "crashed" : (outage as Exclude<Wanted, "stopped">);
}

/** Whether the outage has taken effect. False if the container still runs, or is paused but has yet to be killed. */
function shows({ State, HostConfig }: Inspection, outage: Held["outage"] | undefined): boolean {
  if (outage === "crashed" && !HostConfig.AutoRemove) return !isLive(State.Status);
  return outage === undefined || State.Status !== "running";
}

function nameOf({ Name }: Inspection): string {
  return Name.replace(/^\//, "");
}
