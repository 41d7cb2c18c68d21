// Converts the chaos commands' flags to a scenario. Each flag is named after its scenario option, with dashes.

import { type ClusterShape, FIELDS, type Fields, readFields, type Scenario, SPAN } from "@steppe/chaos";
import { assignmentOf, type Flags, readArguments, UsageError } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";
import { httpPortFlag, UP_FLAGS, type UpFlags } from "../cluster/up-flags.ts";

/** The flags that `chaos run` and `chaos search` have in common. */
export const SHARED_FLAGS = {
  subject: section("What to test", {
    job: flag.texts("FILE", "Job file to run, in HCL or JSON. Can be repeated."),
    var: flag.texts("NAME=VALUE", "Set a variable in the job files. Can be repeated."),
    "var-file": flag.texts("PATH", "Read job variables from a file. Can be repeated."),
    probe: flag.texts(
      "PROBE",
      `What to probe: a URL, a shell command, service:NAME/PATH, tcp://HOST:PORT or tcp://SERVICE. A service probe passes if
      any instance in a reachable region responds with 2xx. Can be repeated.`,
    ),
    "probe-from": flag.text(
      "REGION",
      `Probe from inside this region, or from a node such as us/client-2, so that network faults apply to the probes. A
      probe's own "from" takes precedence. Default: from outside all network faults.`,
    ),
    ext4: flag.toggle("In every power-loss, let a sync also keep earlier changes of other files' names, as ext4 does."),
    "allow-host-commands": flag.toggle(
      `Run commands on this machine although another program, such as your own project, has a port of the Compose
      project. You vouch that they stay away from that port.`,
    ),
    "ready-timeout": flag.text(
      "2m",
      "How long to wait for jobs to run and probes to pass before the test. Default: 2m.",
    ),
  }),
  expectations: section("Expectations", {
    "max-outage": flag.text(
      "5s",
      `Longest allowed outage of each probe, or "unlimited". An outage that never ends violates any limit.
      Default: 5s, unless -min-availability or -max-recovery is set.`,
    ),
    "min-availability": flag.text("99%", "Minimum percentage of the run during which each probe must pass."),
    "max-recovery": flag.text("10s", "How long an outage may continue after its fault is undone."),
    "max-latency": flag.text("200ms", "Maximum 99th percentile latency of each probe."),
    "max-job-recovery": flag.text(
      "1m",
      `How long after the end all allocations of each job must run again, and then all probes must pass, or "unlimited"
      for no check. Default: 1m.`,
    ),
    "max-restarts": flag.text(
      "N",
      `How often each container of a Compose service may die by itself, with or without a restart policy. Exits that a
      fault causes do not count. Default: unlimited.`,
    ),
    "min-hits": flag.text("N", "How many steps must hit something under test, if the run has faults. Default: 1."),
    "max-lost-writes": flag.text("N", "How many acknowledged writes to Steppe's own state may be lost. Default: 0."),
    "max-doubled-writes": flag.text("N", "How many of those writes may be applied twice. Default: 0."),
    "max-unchecked-writes": flag.text("N", "How many of those writes may remain unverified. Default: unlimited."),
  }),
  output: section("Output", {
    report: flag.text(
      "DIR",
      "Directory for the report: HTML, JSON, JUnit XML, logs and scenario.hcl. Default: a temporary directory.",
    ),
    json: flag.switch("Print the result as JSON. Progress goes to standard error."),
  }),
  cluster: section("Cluster options", {
    dir: flag.text(
      "DIR",
      "The cluster's data directory. Default: that of the running cluster, ~/.cache/steppe/cluster, or a temporary one.",
    ),
    ...UP_FLAGS,
    "http-port": httpPortFlag(0),
  }),
};

export const FLAGS = {
  ...SHARED_FLAGS.subject,
  ...section("Faults", {
    fault: flag.texts(
      "'crash eu'",
      `Fault to inject, written as for "steppe cluster". Its target may also be the nodes of a job or service: job:NAME or
      service:NAME, with @REGION for one region and #N for one instance, or a Compose service. Can be repeated. Faults are spread over the run
      and last until it ends, unless you time them: 'crash eu -at 5s -for 10s'.`,
    ),
    seed: flag.text("N", "Inject random faults, one at a time. The same seed gives the same faults."),
    kinds: flag.list(
      "crash,partition",
      `With -seed: the kinds of fault to choose from, as for "steppe chaos search". Default: kill, stop, pause, crash, freeze,
      cut, slow, and the scenario's fault blocks.`,
    ),
    overlap: flag.toggle("With -seed: allow faults in several regions at once."),
    aim: flag.toggle(
      "With -seed: aim every fault at the tasks of the jobs. The default kinds are then crash and freeze.",
    ),
    duration: flag.text("30s", "Length of the run. Default: 30s, or until 10s after the last timed step."),
  }),
  ...SHARED_FLAGS.expectations,
  ...SHARED_FLAGS.output,
  ...SHARED_FLAGS.cluster,
};

export type ChaosFlags = Flags<typeof SHARED_FLAGS.subject & typeof SHARED_FLAGS.cluster>;

/** Flags override the scenario file's options, and add to its jobs, probes and steps. */
export function withFlags(file: Scenario, flags: ChaosFlags & { readonly fault: readonly string[] }): Scenario {
  return {
    ...file,
    ...optionsOf(FIELDS.scenario, flags),
    cluster: { ...file.cluster, ...optionsOf(FIELDS.cluster, flags) },
    expect: { ...file.expect, ...optionsOf(FIELDS.expect, flags) },
    jobs: jobsOf(file, flags),
    probes: [...(file.probes ?? []), ...flags.probe],
    steps: [...(file.steps ?? []), ...flags.fault],
  };
}

/** The flags of `cluster up` that start a cluster of this shape. */
export function upFlagsOf(shape: ClusterShape): UpFlags {
  const args = Object.entries(FIELDS.cluster).flatMap(([name, [property]]) => {
    const value = shape[property as keyof ClusterShape];
    if (value === undefined || !(flagOf(name) in UP_FLAGS)) return [];
    const isMap = typeof value === "object" && !Array.isArray(value);
    const items = isMap ? Object.entries(value).map((pair) => pair.join("=")) : [value].flat();
    return items.map((it) => `-${flagOf(name)}=${it}`);
  });
  return readArguments(args, UP_FLAGS)[0];
}

/** Parses a duration flag into milliseconds. */
export function durationOf(name: string, text: string | undefined, type = SPAN): number | undefined {
  const errorFor = (_: string, problem: string): Error => new UsageError(`-${name} ${problem}`);
  return (readFields({ [name]: ["ms", type] }, () => text, errorFor) as { ms?: number }).ms;
}

function jobsOf({ jobs = [] }: Scenario, flags: ChaosFlags): NonNullable<Scenario["jobs"]> {
  const sources = [...jobs, ...flags.job].map((it) => (typeof it === "string" ? { file: it } : it));
  if (flags.var.length + flags["var-file"].length === 0) return sources;
  if (sources.every(({ file }) => file === undefined))
    throw new UsageError("-var and -var-file require a job file: add -job");
  const vars = Object.fromEntries(flags.var.map((text) => assignmentOf("var", text)));
  return sources.map((it) => ({
    ...it,
    vars: { ...it.vars, ...vars },
    varFiles: [...(it.varFiles ?? []), ...flags["var-file"]],
  }));
}

function optionsOf(fields: Fields, flags: ChaosFlags): object {
  const given = new Map(Object.entries(flags).filter(([, value]) => !Array.isArray(value) || value.length > 0));
  const errorFor = (name: string, problem: string): Error => new UsageError(`-${flagOf(name)} ${problem}`);
  return readFields(fields, (name) => given.get(flagOf(name)), errorFor);
}

function flagOf(option: string): string {
  return option.replaceAll("_", "-");
}
