// What a task driver promises to the task runner.
import type { GivenPort } from "@steppe/model";
import type { Task } from "@steppe/proto";

export interface GroupNetwork {
  /** A file that names the network's namespace; empty where only containers can join it. */
  readonly namespace: string;
  /** The container that holds it, where the engine does. */
  readonly container: string;
  /** Inside; empty for `none`. */
  readonly address: string;
  /** That has the address. Default eth0. */
  readonly device?: string;
  /** What its containers call themselves. */
  readonly hostname?: string;
  /** As a CNI plugin says. */
  readonly dns?: DnsSettings | undefined;
}

export interface DnsSettings {
  readonly servers: readonly string[];
  readonly searches: readonly string[];
  readonly options: readonly string[];
}

/** Where a task is in a network of its driver's, for `address_mode = "driver"`. */
export interface DriverNetwork {
  readonly address: string;
  /** Services have this address unless they say otherwise. */
  readonly isAdvertised: boolean;
}

export interface GroupNetworkRequest {
  readonly allocId: string;
  readonly nodeId: string;
  /** bridge, none or cni/NAME. */
  readonly mode: string;
  readonly ports: readonly GivenPort[];
  /** For CNI plugins. */
  readonly args: Readonly<Record<string, string>>;
  readonly hostname: string;
  readonly dns: DnsSettings;
}

/** Who makes networks. Both may be called again for the same allocation. */
export interface NetworkMaker {
  open(request: GroupNetworkRequest): Promise<GroupNetwork>;
  close(allocId: string): Promise<void>;
}

/** A folder or file of the host that a task sees at a path of its own. */
export interface Mount {
  readonly hostPath: string;
  readonly taskPath: string;
  readonly readOnly: boolean;
  /** private, host-to-task or bidirectional. */
  readonly propagation: string;
}

/** In an allocation's directory: where earlier releases had `supervisorDir`. */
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
  /** The agent's own files about the task, where no task can write. The three above are used through inside-dir.ts. */
  readonly supervisorDir: string;
  /** Other tasks may change the allocation's directories while this one starts. */
  readonly hasSiblings: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** The environment and the node's facts, for `${…}`. */
  readonly variables: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  /** The task's `Config`, interpolated. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly logs: LogLimits;
  /** Empty: the driver's own choice. */
  readonly user: string;
  readonly resources: TaskResources;
  /** Of the group's network, and of the task's own. */
  readonly ports: readonly GivenPort[];
  readonly node: { readonly id: string; readonly name: string };
  /** What the tasks of the group share; undefined: the host's. */
  readonly network: GroupNetwork | undefined;
  /** Of the group's network; undefined: the driver's own choice. */
  readonly dns?: DnsSettings | undefined;
  /** Set when a singleton's task starts. The driver lets none of the task's code run before this has resolved. */
  readonly guard?: ((target: FenceTarget) => Promise<void>) | undefined;
}

/** Enough for another process to end a task. Stored as JSON. */
export type FenceTarget = ProcessTarget | ContainerTarget;

export interface ProcessTarget {
  readonly kind: "process";
  /** The supervising shell. */
  readonly leader: HandleState;
  /** The file that lists the processes of the task's own control group, if it has one. */
  readonly cgroupProcs: string | undefined;
  /** `NAME=value` in the environment of this task alone. It gives away a daemon that no control group holds. */
  readonly variable: string;
}

export interface ContainerTarget {
  readonly kind: "container";
  /** A Unix socket. */
  readonly endpoint: string;
  readonly id: string;
  /** Its first process, once it runs and if this machine shows it. */
  readonly init?: HandleState;
}

export interface TaskResources {
  readonly cpuMhz: number;
  /** Numbers of the cores that are the task's alone; empty: none are. */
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
  /** Number of the signal that ended it, 0 when none did. */
  readonly signal: number;
  /** Why, where the driver knows more than a number; empty otherwise. */
  readonly message: string;
  /** It wanted more memory than it may have. */
  readonly oomKilled?: boolean;
}

/** Enough to find a task again after the agent restarted. Stored as JSON. */
export type HandleState = Readonly<Record<string, string | number>>;

export interface TaskHandle {
  readonly state: HandleState;
  readonly network?: DriverNetwork | undefined;
  /** Never rejects. */
  readonly exited: Promise<ExitResult>;
  /** Asks the task to end, and forces it after `timeoutMs`. Resolves when it has ended. */
  stop(signal: string, timeoutMs: number): Promise<void>;
  /** Sends a signal, by its name. Throws `DriverError` for one that does not exist. */
  signal(name: string): void | Promise<void>;
  /** Undefined where nothing is known. */
  usage(): Promise<TaskUsed | undefined>;
  /** Lets go of a task that goes on running without the agent. */
  detach(): void;
  /** Its end is on record: what the driver kept to tell of it may go. */
  discard?(): void;
}

/** What a task takes. */
export interface TaskUsed {
  readonly memoryBytes: number;
  /** Of all its processes since they began. */
  readonly userSeconds: number;
  readonly systemSeconds: number;
}

/** A command that runs beside a task, as the task does. */
export interface ExecProcess {
  /** Never rejects. */
  readonly exited: Promise<{ readonly exitCode: number }>;
  /**
   * Called with each piece of output, and with undefined at the end of each stream. A promise that the listener returns
   * holds the stream back until it resolves.
   */
  output(listener: (stream: "stdout" | "stderr", data: Uint8Array | undefined) => unknown): void;
  /** `taken` is called when the data has left the agent's memory. */
  write(data: Uint8Array, taken?: () => void): void;
  closeInput(): void;
  /** Of its terminal, in characters; without one nothing happens. */
  resize(rows: number, columns: number): void;
  kill(): void;
}

/**
 * What a task sees of the machine. `host`: everything, at the same paths. `chroot`: a root of its own, with the host's
 * programs and the agent's environment. `image`: nothing of either. In the last two its directories are `/alloc`,
 * `/local` and `/secrets`.
 */
export type Filesystem = "host" | "chroot" | "image";

export interface StartRequest {
  /** The task is killed, or the agent leaves it, before it has started. */
  readonly signal: AbortSignal;
  /** Tells the user what takes its time. */
  readonly note: (message: string) => void;
}

/** Whether tasks can use a driver now, and what constraints may ask of it. */
export interface DriverStanding {
  /** What it needs is, or was, on this machine. */
  readonly detected: boolean;
  readonly healthy: boolean;
  readonly description: string;
  /** Without the `driver.<name>.` before each. */
  readonly attributes: Readonly<Record<string, string>>;
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface Driver {
  readonly name: string;
  readonly filesystem: Filesystem;
  /** Its tasks can only join networks that it has made itself. */
  readonly networks?: NetworkMaker;
  /** Throws `DriverError`. */
  start(context: TaskContext, request: StartRequest): Promise<TaskHandle>;
  /** The task of an earlier life of the agent, running or ended; undefined when nothing is known of it. */
  recover(context: TaskContext, state: HandleState): Promise<TaskHandle | undefined>;
  /** Tells how the driver stands, soon and at each change, until the signal aborts. Absent: it is always well. */
  watch?(tell: (standing: DriverStanding) => void, signal: AbortSignal): void;
  /** Whether its tasks end at a lease's deadline even if the agent has died. Absent: they do not. Never rejects. */
  canFence?(): boolean | Promise<boolean>;
  /** Where a port of the node leads, if the driver relays it. */
  relayTarget?(port: number): Endpoint | undefined;
  /** Gives the agent's user what the driver's tasks wrote below the path as another user. */
  reclaim?(path: string): Promise<void>;
  /** The agent ends. Resolves when nothing is left to clean up. */
  close?(): Promise<void>;
  /** Absent where the driver cannot. Throws `DriverError`. */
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

/** The one that runs a task. A Java program that comes in an image, as the first job files had it, is Docker's. */
export function driverOf({ Driver: name, Config }: Task, drivers: ReadonlyMap<string, Driver>): Driver | undefined {
  return drivers.get(name === "java" && Config?.image !== undefined ? "docker" : name);
}
