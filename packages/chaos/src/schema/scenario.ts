import type { Duplex } from "node:stream";
import type { Isolation, ModelName } from "@steppe/checkers";
import type { ComposeOptions, Operation } from "@steppe/cluster";

/** Describes a chaos run. Scenario files and the flags of `steppe chaos run` are read into this form. */
export interface Scenario {
  /** The report's title. */
  readonly name?: string;
  /** The required shape of the cluster. `runChaos` rejects a cluster that differs. */
  readonly cluster?: ClusterShape;
  /** The jobs to run. A string is the path of a job file. */
  readonly jobs?: readonly (string | JobSource)[];
  /** A string is a URL, `service:NAME/PATH` or a shell command. */
  readonly probes?: readonly (string | Probe)[];
  /** The `from` of every probe that names no place of its own. A function always runs in your process. */
  readonly probeFrom?: string;
  /** Clients that write to your service and read from it, and whose history is checked. */
  readonly workloads?: readonly Workload[];
  /** A string is an operation, such as `crash eu`, which may be followed by `-at 5s` and `-for 10s`. */
  readonly steps?: readonly (string | Step)[];
  /** Generates random faults from this seed. Cannot be combined with `steps`. */
  readonly seed?: number;
  /** With `seed`: the kinds of fault to choose from. */
  readonly kinds?: readonly string[];
  /** Your own commands, which random faults and searches draw like the other kinds. */
  readonly faults?: readonly CustomFault[];
  /** With `seed`: allows faults in several regions at once. */
  readonly overlap?: boolean;
  /** With `seed`: aims every fault at the tasks of `jobs`, and at Compose services. */
  readonly aim?: boolean;
  /** Gives every `power-loss` the flag `-ext4`, including random ones and those of a search. */
  readonly ext4?: boolean;
  /**
   * Allows commands on this machine while another program, such as your own project, has a port of the Compose project.
   * You vouch that they stay away from that port.
   */
  readonly allowHostCommands?: boolean;
  /** Default: until 10 s after the last step or check, and at least 30 s with a seed or an untimed step. */
  readonly durationMs?: number;
  /** How long to wait for jobs to run and probes to pass before the test. Default: 2 minutes. */
  readonly readyTimeoutMs?: number;
  /** Limits for the whole run. */
  readonly expect?: Expectations;
  /** Assertions about particular moments of the run. */
  readonly checks?: readonly Check[];
}

/** The cluster that a scenario requires, in the terms of `ClusterOptions` and `ContainerOptions`. */
export interface ClusterShape extends ComposeOptions {
  readonly regions?: readonly string[];
  readonly servers?: number;
  readonly workers?: number;
  readonly clients?: number;
  readonly natsNodes?: number;
  readonly httpPort?: number;
  readonly network?: boolean;
  readonly latency?: string;
  readonly lossyDisks?: boolean;
  readonly acl?: boolean;
  readonly docker?: boolean;
  readonly dockerJobs?: boolean;
  readonly diskSizeMb?: number;
  readonly image?: string;
}

/** An item that may come from a scenario file. */
export interface Located {
  /** Its position, such as `scenario.hcl:12:1`, for error messages. */
  readonly origin?: string;
}

/** A job to run. Set either `file` or `job`. */
export interface JobSource extends Located {
  /** The path of a job file, in HCL or JSON. */
  readonly file?: string;
  /** Values for the file's variables, as with `-var`. */
  readonly vars?: Readonly<Record<string, string>>;
  /** Paths of variable files, as with `-var-file`. */
  readonly varFiles?: readonly string[];
  /** The job as an object, in the format of the HTTP API. */
  readonly job?: object;
  /** Overrides the job's own region. */
  readonly region?: string;
}

/** Where a shell command runs, and what it is told. */
export interface CommandOptions {
  /** Its working directory. */
  readonly dir?: string;
  /** Runs it in a container of this image, with `dir` mounted. Requires a cluster in containers. */
  readonly image?: string;
  /** Runs it in the container of this Compose service, as `db`, or in a further one, as `db#2`. */
  readonly inside?: string;
  /** `NAME` or `NAME|passing`. `STEPPE_ADDR` is then the `host:port` of an instance, in the same region if possible. */
  readonly service?: string;
  /** The service's namespace. Default: the namespace of the job that declares it. */
  readonly namespace?: string;
}

/** The command of a check or step. */
export interface ScenarioCommand extends CommandOptions {
  /** A shell command. It fails unless it exits with 0. */
  readonly command?: string;
  /** Runs it inside this region, or on this node, and under its network faults. Default: outside all faults. */
  readonly from?: string;
  /** Default: 1 minute. */
  readonly timeoutMs?: number;
}

/**
 * Clients in each region, whose operations must conform to a model. Set `write` and `read`, or else `client`. A command
 * acknowledges by exit code 0, and a function by returning. After anything else the outcome is unknown.
 */
export interface Workload extends CommandOptions, Located {
  readonly name: string;
  /** What the service promises. `exclusive` has no `write`, and `list-append` has `transaction` in place of both. */
  readonly model: ModelName;
  /** Required for `list-append`: the isolation level that the service promises. */
  readonly isolation?: Isolation;
  /** A command that prepares the service, such as by creating a table. It is repeated until it succeeds once. */
  readonly setup?: string;
  /** Adds the value to the set, or stores it in the register. A function returns `false` if it certainly did not. */
  readonly write?: string | ((value: string, session: ClientSession) => unknown);
  /** Returns all values of the set, the register's value or `null`, or whether the instance holds the role. */
  readonly read?: string | ((session: ClientSession) => unknown);
  /**
   * Stores the value if the register has the expected one. A function returns `false` if it certainly did not. With
   * `client`, set it to `true` if that supports the operation.
   */
  readonly cas?: string | boolean | ((expected: string, value: string, session: ClientSession) => unknown);
  /**
   * Runs the steps as one transaction. A function returns the list that each read got, in the order of the reads, or
   * `false` if the transaction was certainly aborted.
   */
  readonly transaction?: string | ((steps: readonly TransactionStep[], session: ClientSession) => unknown);
  /** A command that starts a long-lived client, which reads requests and writes replies as JSON lines. */
  readonly client?: string;
  /** The exit codes that mean that the operation certainly had no effect, and never will. */
  readonly failureCodes?: readonly number[];
  /** With a cluster in containers: runs its commands on this machine, outside all network faults, as `docker` needs. */
  readonly onHost?: boolean;
  /** The regions that have clients. Default: all. */
  readonly regions?: readonly string[];
  /** The number of clients in each region. Default: one on each node; with `client`, at least 3 in all, or 10 for `list-append`. */
  readonly clients?: number;
  /**
   * Operations per second of each client, at most; `Infinity` for no limit. Default: 5, and more while a fault is
   * injected. A `client` of `list-append` begins much faster.
   */
  readonly rate?: number;
  /** The timeout of each operation. Default: 2 s. */
  readonly timeoutMs?: number;
  /** How long the final write, and then the final reads, are repeated while they fail or miss a value. Default: 30 s. */
  readonly recoveryTimeoutMs?: number;
  /** Set to `false` if the service need not work again after the last fault. */
  readonly recovers?: boolean;
  /** How many instances must answer a final read. Default: as many as answered before the faults. */
  readonly minInstances?: number;
  /** For a set. Set to `false` if its instances may end with different values: one of them must then have each. */
  readonly converges?: boolean;
  /** For a set: how long a value may be missing from reads once it was acknowledged or read. Default: until the end. */
  readonly maxLagMs?: number;
  /**
   * For a set: after a write that was not acknowledged, the client sends the same value again until it is. The value
   * must still appear only once. By default, no value is sent twice.
   */
  readonly retry?: boolean;
  /** For a set: a value may appear more than once, as with at-least-once delivery. */
  readonly duplicates?: boolean;
}

/** One step of a transaction: it reads the list with a key, or appends a value to that list. */
export type TransactionStep = readonly ["read", key: string] | readonly ["append", key: string, value: string];

/** What a workload's function gets for one operation. */
export interface ClientSession {
  /** The client's region. */
  readonly region: string;
  /** The `host:port` of an instance of the workload's `service`. */
  readonly address: string | undefined;
  /** The `host:port` of every instance of that service, in the order of the regions. */
  readonly addresses: readonly string[];
  /** Aborts when the operation ends or times out. */
  readonly signal: AbortSignal;
  /**
   * Opens a TCP connection from inside the region, by default to `address`, and closes it when the operation ends. The
   * function itself runs in your process, outside all faults.
   */
  connect(host?: string, port?: number): Promise<Duplex>;
}

/**
 * A health check that is repeated throughout the run. Set one of `url`, `service`, `command` and `run`. Its limits
 * override those of the scenario.
 */
export interface Probe extends ProbeLimits, Located {
  /** Default: the URL, service or command. */
  readonly name?: string;
  /** Passes on a 2xx response; redirects are not followed. `tcp://HOST:PORT` and `tcp://SERVICE` pass on a connection. */
  readonly url?: string;
  /**
   * `NAME/PATH`. Passes if any instance in a reachable region responds to `GET /PATH` with 2xx. With `command`, it is as
   * in `CommandOptions`.
   */
  readonly service?: string;
  /** With `tcp`, an instance of the service only has to accept a connection. Default: `http`. */
  readonly protocol?: "http" | "tcp";
  /** The service's namespace. Default: the namespace of the job that declares it. */
  readonly namespace?: string;
  /** How many of the service's instances must respond for an attempt to pass. Default: 1. */
  readonly minInstances?: number;
  /** A shell command. Passes on exit code 0. */
  readonly command?: string;
  /** The command's working directory. */
  readonly dir?: string;
  /** Runs the command in a container of this image. Requires a cluster in containers. */
  readonly image?: string;
  /** Runs the command in the container of this Compose service. */
  readonly inside?: string;
  /** Probes from inside this region, or from this node, and under its network faults. Default: `probeFrom`, or else outside all faults. */
  readonly from?: string;
  /**
   * Looks up the service only in this region, or points the command's `NOMAD_ADDR` at it. In a `Cluster` with `network`,
   * the command also runs on that region's network.
   */
  readonly region?: string;
  /** Fails by throwing or by returning `false`. */
  readonly run?: (signal: AbortSignal) => unknown;
  /** Default: 200 ms, or 500 ms for a command. */
  readonly intervalMs?: number;
  /** Default: 2 s, or 5 s for a command, and at least twice `maxLatencyMs`. */
  readonly timeoutMs?: number;
}

/** Limits on a probe's results. */
export interface ProbeLimits {
  /**
   * The longest allowed outage; `Infinity` for no limit. Default: 5 s, unless the probe has a limit on availability or
   * recovery, or a check expects it to fail.
   */
  readonly maxOutageMs?: number;
  /** The minimum fraction of the run without an outage, 0 to 1. */
  readonly minAvailability?: number;
  /** The maximum 99th percentile latency. */
  readonly maxLatencyMs?: number;
  /** How long an outage may continue after the faults that caused it are undone. */
  readonly maxRecoveryMs?: number;
}

/** Limits for a whole run. Those of `ProbeLimits` apply to every probe. */
export interface Expectations extends ProbeLimits {
  /**
   * How long after the end all allocations of each job must run, and then all probes must pass; `Infinity` for no check.
   * Default: 1 minute.
   */
  readonly maxJobRecoveryMs?: number;
  /**
   * How often each container of a Compose service may die by itself, with or without a restart policy. Default:
   * `Infinity`.
   */
  readonly maxRestarts?: number;
  /** How many steps must hit something under test, if the run has faults. Default: 1. */
  readonly minHits?: number;
  /** How many acknowledged writes to Steppe's own state may be lost. Default: 0. */
  readonly maxLostWrites?: number;
  /** How many of those may be applied twice. Default: 0. */
  readonly maxDoubledWrites?: number;
  /** How many of those may remain unverified. Default: unlimited. */
  readonly maxUncheckedWrites?: number;
}

/** A fault or other action during the run. Set one of `do`, `command` and `run`. */
export interface Step extends ScenarioCommand, Located {
  /**
   * When to apply it. By default, steps are spread evenly over the run. With `Infinity`, a command or function runs after
   * the last fault has been undone and the jobs have recovered.
   */
  readonly atMs?: number;
  /** Any operation except `undo`, such as `crash eu`. It may name a job or service, as in `crash job:shop@eu`. */
  readonly do?: string | Operation;
  /** A custom action. If it returns a function, the step is a fault and that function undoes it. */
  readonly run?: (signal: AbortSignal) => unknown;
  /** A shell command that undoes `command`, which makes the step a fault. */
  readonly undo?: string;
  /** Its label in the report. */
  readonly name?: string;
  /** Undo the fault after this long. Default: at the end of the run. */
  readonly forMs?: number;
  /** First wait until jobs and probes have recovered from earlier faults. */
  readonly settle?: boolean;
  /** Pause the clients of workloads until it has taken effect. By default they speed up instead. */
  readonly idle?: boolean;
}

/** A kind of random fault that runs your command, such as one that removes a member from your service. */
export interface CustomFault extends ScenarioCommand, Located {
  /** Its name among `kinds`, and its label in the report. */
  readonly name: string;
  /** A shell command that undoes `command` when the fault ends. */
  readonly undo?: string;
}

/** An assertion about one moment of the run. Set one of `probe`, `running`, `minRunning`, `command` and `run`. */
export interface Check extends ScenarioCommand, Located {
  /** When to check. `Infinity` is after the last fault has been undone and the jobs have recovered. */
  readonly atMs: number;
  /** Keep trying for this long. Default: one attempt. */
  readonly withinMs?: number;
  /** Its label in the report. */
  readonly name?: string;
  /** The name of a probe that must pass. */
  readonly probe?: string;
  /** Set to `false` to require that the probe or command fails. */
  readonly passes?: boolean;
  /** The exact number of allocations that must be running. */
  readonly running?: number;
  /** The minimum number of allocations that must be running. */
  readonly minRunning?: number;
  /**
   * By default, allocations count if the operating system or Docker runs them, and mock tasks if the servers list them.
   * `true` counts only the former. `false` counts only what the servers list.
   */
  readonly live?: boolean;
  /** Count only this job's allocations. */
  readonly job?: string;
  /** Count only allocations in this region. */
  readonly region?: string;
  /** Fails by throwing or by returning `false`. */
  readonly run?: (signal: AbortSignal) => unknown;
}
