// The interface between task drivers and the task runner.
import type { GivenPort } from "@steppe/model";
import type { Task } from "@steppe/proto";

export interface GroupNetwork {
  /** The path of the network namespace. Empty if only containers can join the network. */
  readonly namespace: string;
  /** The ID of the infra container that holds the namespace. Empty unless Docker created the network. */
  readonly container: string;
  /** The IP address inside the namespace. Empty in mode `none`. */
  readonly address: string;
  /** The interface that has `address`. Default: eth0. */
  readonly device?: string;
  /** The hostname of the containers in this network. */
  readonly hostname?: string;
  /** The DNS settings that a CNI plugin returned. */
  readonly dns?: DnsSettings | undefined;
}

export interface DnsSettings {
  readonly servers: readonly string[];
  readonly searches: readonly string[];
  readonly options: readonly string[];
}

/** A task's address in a network that its driver manages, for `address_mode = "driver"`. */
export interface DriverNetwork {
  readonly address: string;
  /** Whether services advertise this address by default. */
  readonly isAdvertised: boolean;
}

export interface GroupNetworkRequest {
  readonly allocId: string;
  readonly nodeId: string;
  /** bridge, none or cni/NAME. */
  readonly mode: string;
  readonly ports: readonly GivenPort[];
  /** Passed to CNI plugins as `CNI_ARGS`. */
  readonly args: Readonly<Record<string, string>>;
  readonly hostname: string;
  readonly dns: DnsSettings;
}

/** Creates and destroys the networks of allocations. Both methods are idempotent. */
export interface NetworkManager {
  open(request: GroupNetworkRequest): Promise<GroupNetwork>;
  close(allocId: string): Promise<void>;
}

/** A bind mount of a host file or directory into a task. */
export interface Mount {
  readonly hostPath: string;
  readonly taskPath: string;
  readonly readOnly: boolean;
  /** private, host-to-task or bidirectional. */
  readonly propagation: string;
}

/** The subdirectory of an allocation directory that 0.1.0 used as `supervisorDir`. */
export const FORMER_SUPERVISOR = ".supervisor";

export interface TaskContext {
  readonly allocId: string;
  readonly taskName: string;
  /** Counts the starts of this task, from 0. */
  readonly attempt: number;
  /** `<alloc dir>/<alloc id>/<task>`: the working directory. */
  readonly taskDir: string;
  /** `<alloc dir>/<alloc id>/alloc`. */
  readonly sharedDir: string;
  readonly logsDir: string;
  /**
   * Holds the agent's own files about the task. No task can write here. Tasks can write to the three directories above,
   * so access those only through inside-dir.ts.
   */
  readonly supervisorDir: string;
  /** Whether other tasks may change the allocation's directories while this task starts. */
  readonly hasSiblings: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** The values for `${…}` interpolation, including the environment and the node's attributes. */
  readonly variables: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  /** The task's `Config`, interpolated. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly logs: LogLimits;
  /** Empty for the driver's default user. */
  readonly user: string;
  readonly resources: TaskResources;
  /** The ports of the group's network and of the task-level network. */
  readonly ports: readonly GivenPort[];
  readonly node: { readonly id: string; readonly name: string };
  /** The network namespace that the group's tasks share. Undefined for host networking. */
  readonly network: GroupNetwork | undefined;
  /** The DNS settings of the group's network. Undefined for the driver's default. */
  readonly dns?: DnsSettings | undefined;
  /** Registers a singleton's task with the watchdog. The driver must run none of the task's code until it resolves. */
  readonly guard?: ((target: FenceTarget) => Promise<void>) | undefined;
  /**
   * Resolves after `start` has returned, once the handle is stored. A driver that could not find the task without its
   * handle delays the task's code until then. Otherwise a restarted agent would start a second copy.
   */
  readonly stored?: Promise<void> | undefined;
}

/** Identifies a task so that another process can kill it. Stored as JSON. */
export type FenceTarget = ProcessTarget | ContainerTarget;

export interface ProcessTarget {
  readonly kind: "process";
  /** The supervising shell. */
  readonly leader: HandleState;
  /** The file that lists the processes of the task's own control group, if it has one. */
  readonly cgroupProcs: string | undefined;
  /** A `NAME=value` that is unique to this task's environment. It identifies the task's daemons without a cgroup. */
  readonly variable: string;
}

export interface ContainerTarget {
  readonly kind: "container";
  /** The URL of the engine's Unix socket. */
  readonly endpoint: string;
  readonly id: string;
  /** The container's init process, once it runs and if it is visible in the agent's /proc. */
  readonly init?: HandleState;
}

export interface TaskResources {
  readonly cpuMhz: number;
  /** The IDs of the cores that the task may use: its own, or those that the node has not reserved. Empty for all. */
  readonly cores: readonly number[];
  readonly memoryMb: number;
  /** 0: no more than `memoryMb`; -1: no limit. */
  readonly memoryMaxMb: number;
}

export interface LogLimits {
  readonly disabled: boolean;
  readonly filesMax: number;
  readonly fileBytesMax: number;
}

export interface ExitResult {
  readonly exitCode: number;
  /** The number of the signal that killed the task, or 0. */
  readonly signal: number;
  /** The reason for the exit, if the driver knows one; otherwise empty. */
  readonly message: string;
  /** Whether the task was killed for exceeding its memory limit. */
  readonly oomKilled?: boolean;
}

/** The data that a driver needs to recover a task after an agent restart. Stored as JSON. */
export type HandleState = Readonly<Record<string, string | number>>;

export interface TaskHandle {
  readonly state: HandleState;
  readonly network?: DriverNetwork | undefined;
  /** Set if the driver has recovered a task that it cannot keep supervising. The agent restarts it. */
  readonly restartReason?: string | undefined;
  /** Never rejects. */
  readonly exited: Promise<ExitResult>;
  /** Sends `signal`, and kills the task after `timeoutMs`. Resolves when the task has exited. */
  stop(signal: string, timeoutMs: number): Promise<void>;
  /** Sends a signal by name. Throws `DriverError` for an unknown signal. */
  signal(name: string): void | Promise<void>;
  /** Undefined if no statistics are available. */
  usage(): Promise<TaskResourceTotals | undefined>;
  /** Stops monitoring the task, and leaves it running. */
  detach(): void;
  /** Releases the driver's remaining state, such as a stopped container. Call once the task's exit is recorded. */
  discard?(): void;
}

/** A task's resource usage. */
export interface TaskResourceTotals {
  readonly memoryBytes: number;
  /** Cumulative CPU time, summed over the task's processes. */
  readonly userSeconds: number;
  readonly systemSeconds: number;
}

/** An additional command that runs with a task's environment and isolation, as for `alloc exec`. */
export interface ExecProcess {
  /** Never rejects. */
  readonly exited: Promise<{ readonly exitCode: number }>;
  /**
   * The listener receives each chunk of output, and undefined at the end of each stream. For backpressure it may return
   * a promise, which pauses the stream until it resolves.
   */
  output(listener: (stream: "stdout" | "stderr", data: Uint8Array | undefined) => unknown): void;
  /** `taken` is called when the data has left the agent's memory. */
  write(data: Uint8Array, taken?: () => void): void;
  closeInput(): void;
  /** Sets the size of the command's terminal, in characters. Does nothing without a terminal. */
  resize(rows: number, columns: number): void;
  kill(): void;
}

/**
 * A driver's file system isolation.
 *
 * - `host`: none. The task sees the host's files at their usual paths.
 * - `chroot`: the task has its own root, with the host's programs and the agent's environment.
 * - `image`: the task has its own root, with neither.
 *
 * With `chroot` and `image`, the task's directories are `/alloc`, `/local` and `/secrets`.
 */
export type Filesystem = "host" | "chroot" | "image";

export interface StartRequest {
  /** Aborts if the task is killed, or the agent detaches from it, before it has started. */
  readonly signal: AbortSignal;
  /** Emits a task event about a slow step, such as an image pull. */
  readonly note: (message: string) => void;
}

/** A driver's fingerprint: its health, and the attributes that constraints can match. */
export interface DriverFingerprint {
  /** Whether the driver's runtime has been found on this machine, now or earlier. */
  readonly detected: boolean;
  readonly healthy: boolean;
  readonly description: string;
  /** The keys omit the `driver.<name>.` prefix. */
  readonly attributes: Readonly<Record<string, string>>;
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface Driver {
  readonly name: string;
  readonly filesystem: Filesystem;
  /** The user of a task that names none, if the node's configuration sets one. */
  readonly defaultUser?: string | undefined;
  /** Set if the driver's tasks can join only networks that the driver itself has created. */
  readonly networks?: NetworkManager;
  /** Throws `DriverError`. */
  start(context: TaskContext, request: StartRequest): Promise<TaskHandle>;
  /** Reattaches to a running or exited task of a previous agent process. Undefined if the task cannot be found. */
  recover(context: TaskContext, state: HandleState): Promise<TaskHandle | undefined>;
  /** Reports the first fingerprint and every change, until the signal aborts. If absent, the driver is healthy. */
  watch?(report: (fingerprint: DriverFingerprint) => void, signal: AbortSignal): void;
  /** Whether tasks can be killed at a lease's deadline even if the agent has died. Default: false. Never rejects. */
  canFence?(): boolean | Promise<boolean>;
  /** The endpoint to which the driver relays a port of the node, if any. */
  relayTarget?(port: number): Endpoint | undefined;
  /** Makes the agent's user the owner of files below `path` that tasks created as another user. */
  reclaim?(path: string): Promise<void>;
  /** Called when the agent shuts down. Resolves when pending cleanup has finished. */
  close?(): Promise<void>;
  /** Absent if the driver does not support exec. Throws `DriverError`. */
  exec?(context: TaskContext, command: readonly string[], tty: boolean): ExecProcess;
}

export class DriverError extends Error {
  /** Another try may succeed, so the restart policy applies. */
  readonly recoverable: boolean;

  constructor(message: string, recoverable: boolean, options?: ErrorOptions) {
    super(message, options);
    this.name = "DriverError";
    this.recoverable = recoverable;
  }
}

export function isSuccess(result: ExitResult): boolean {
  return result.exitCode === 0 && result.signal === 0 && result.message === "";
}

/** The driver that runs a task. Docker runs a `java` task that has an `image`, a form from the earliest job files. */
export function driverOf({ Driver: name, Config }: Task, drivers: ReadonlyMap<string, Driver>): Driver | undefined {
  return drivers.get(name === "java" && Config?.image !== undefined ? "docker" : name);
}
