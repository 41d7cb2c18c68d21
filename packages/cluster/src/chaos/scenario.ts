// A chaos run as its author describes it. Scenario files and the command's flags are read into this form.
import type { Operation } from "../operations.ts";

export interface Scenario {
  readonly name?: string;
  /** What the cluster must look like. */
  readonly cluster?: ClusterShape;
  /** A string is the path of a job file. */
  readonly jobs?: readonly (string | JobSource)[];
  /** A string is a URL, `service:NAME/PATH` or a shell command. */
  readonly probes?: readonly (string | Probe)[];
  /** A string is an operation, such as `crash eu`, which may be followed by `-at 5s` and `-for 10s`. */
  readonly steps?: readonly (string | Step)[];
  /** Draws random faults, in place of `steps`. */
  readonly seed?: number;
  /** The kinds of fault that the seed draws from. */
  readonly kinds?: readonly string[];
  /** The seed may break several regions at once. */
  readonly overlap?: boolean;
  /** Default: 10 s past the last timed step or check, and 30 s where a step has no time. */
  readonly durationMs?: number;
  /** How long jobs and probes may take to come up. Default 2 minutes. */
  readonly readyTimeoutMs?: number;
  readonly expect?: Expectations;
  readonly checks?: readonly Check[];
}

/** The options of `steppe cluster up`. */
export interface ClusterShape {
  readonly regions?: readonly string[];
  readonly servers?: number;
  readonly workers?: number;
  readonly clients?: number;
  readonly natsNodes?: number;
  readonly httpPort?: number;
  readonly acl?: boolean;
  readonly docker?: boolean;
  readonly dockerJobs?: boolean;
  readonly diskSizeMb?: number;
  readonly image?: string;
}

export interface Located {
  /** `scenario.hcl:12:1`, for error messages. */
  readonly origin?: string;
}

/** Has either `file` or `job`. */
export interface JobSource extends Located {
  /** In HCL or JSON. */
  readonly file?: string;
  readonly vars?: Readonly<Record<string, string>>;
  readonly varFiles?: readonly string[];
  /** As the HTTP API takes it. */
  readonly job?: object;
  /** Overrides the job's own region. */
  readonly region?: string;
}

/** Has one of `url`, `service`, `command` and `run`. Its limits override those of the scenario. */
export interface Probe extends ProbeLimits, Located {
  readonly name?: string;
  readonly url?: string;
  /** `NAME/PATH`. */
  readonly service?: string;
  /** Of the service. Default: that of the job that declares it. */
  readonly namespace?: string;
  readonly command?: string;
  /** The command's working directory. */
  readonly dir?: string;
  /** The only region in which the service is looked up, or the one that the command's `NOMAD_ADDR` points to. */
  readonly region?: string;
  /** Fails by throwing or by returning `false`. */
  readonly run?: (signal: AbortSignal) => unknown;
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
}

export interface ProbeLimits {
  /** Default 5 s, unless another expectation judges the probe's outages. `Infinity`: no limit. */
  readonly maxOutageMs?: number;
  /** 0 to 1. */
  readonly minAvailability?: number;
  /** Of the 99th percentile. */
  readonly maxLatencyMs?: number;
  /** How long an outage may go on while no fault is in effect. */
  readonly maxRecoveryMs?: number;
}

export interface Expectations extends ProbeLimits {
  /** Default 0. */
  readonly maxLostWrites?: number;
  /** Default 0. */
  readonly maxDoubledWrites?: number;
  /** Default: no limit. */
  readonly maxUncheckedWrites?: number;
}

/** Has either `do` or `run`. */
export interface Step extends Located {
  /** Default: steps are spread evenly over the run. */
  readonly atMs?: number;
  readonly do?: string | Operation;
  /** If it returns a function, the step is a fault and that function undoes it. */
  readonly run?: (signal: AbortSignal) => unknown;
  readonly name?: string;
  /** Undo the fault after this long. Default: when the run is over. */
  readonly forMs?: number;
  /** First wait until jobs and probes have recovered from earlier faults. */
  readonly settle?: boolean;
}

/** What must be true at one moment. Has one of `probe`, `running`, `minRunning` and `run`. */
export interface Check extends Located {
  readonly atMs: number;
  /** Keep trying for this long. Default: one attempt. */
  readonly withinMs?: number;
  readonly name?: string;
  /** The name of a probe. */
  readonly probe?: string;
  /** `false`: the probe must fail. */
  readonly passes?: boolean;
  /** Exactly this many allocations are running, of `job` and in `region` where those are given. */
  readonly running?: number;
  readonly minRunning?: number;
  /** Count as the operating system or the container engine does, whatever the servers list. */
  readonly live?: boolean;
  readonly job?: string;
  readonly region?: string;
  /** Fails by throwing or by returning `false`. */
  readonly run?: (signal: AbortSignal) => unknown;
}
