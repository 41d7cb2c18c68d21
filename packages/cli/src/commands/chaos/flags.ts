// The command's flags as a scenario. A flag has the name of the scenario file's option, with dashes.

import { type ClusterShape, FIELDS, type Fields, readFields, type Scenario } from "@steppe/cluster/chaos";
import { assignmentOf, type Flags, readArguments, UsageError } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";
import { httpPortFlag, UP_FLAGS, type UpFlags } from "../cluster/up-flags.ts";

export const FLAGS = {
  ...section("What to test", {
    job: flag.texts("FILE", "A job in HCL or JSON; repeatable."),
    var: flag.texts("NAME=VALUE", "A variable of the job files; repeatable."),
    "var-file": flag.texts("PATH", "A file of such variables; repeatable."),
    probe: flag.texts(
      "PROBE",
      `A URL, a shell command, or service:NAME/PATH, which passes while an instance listed by any reachable
      region answers 2xx; repeatable.`,
    ),
    "ready-timeout": flag.text("2m", "How long jobs and probes may take to come up."),
  }),
  ...section("Faults", {
    fault: flag.texts(
      "'crash eu'",
      `An operation of "steppe cluster"; repeatable. Faults are spread over the run and last to its end, unless
      timed: 'crash eu -at 5s -for 10s'.`,
    ),
    seed: flag.text("N", "Random faults, one at a time. The same seed gives the same faults."),
    kinds: flag.list(
      "crash,cut",
      "The kinds that the seed draws from. Default: kill, stop, pause, crash, freeze, cut, slow.",
    ),
    overlap: flag.toggle("Let the seed break several regions at once."),
    duration: flag.text("30s", "Default: 30s, or 10s past the last timed step."),
  }),
  ...section("Expectations", {
    "max-outage": flag.text(
      "5s",
      `Longest outage of each probe, or "unlimited". Default 5s, unless one of the next two is given. An outage
      that never ends violates any limit.`,
    ),
    "min-availability": flag.text("99%", "Share of the run without an outage."),
    "max-recovery": flag.text("10s", "How long an outage may go on once its fault is undone."),
    "max-latency": flag.text("200ms", "Of each probe's 99th percentile."),
    "max-lost-writes": flag.text("N", "Of acknowledged writes. Default 0."),
    "max-doubled-writes": flag.text("N", "Of acknowledged writes. Default 0."),
    "max-unchecked-writes": flag.text("N", "Of acknowledged writes. Default unlimited."),
  }),
  ...section("Output", {
    report: flag.text("DIR", "For the HTML page, JSON, JUnit XML, logs and scenario.hcl. Default: a temporary folder."),
    json: flag.switch("Print the result as JSON. Progress goes to standard error."),
  }),
  ...section("The cluster that is up is used. If there is none, one is started and removed afterwards", {
    dir: flag.text("DIR", "The cluster's folder."),
    ...UP_FLAGS,
    "http-port": httpPortFlag(0),
  }),
};

export type ChaosFlags = Flags<typeof FLAGS>;

/** Flags override a file's options, and add to its jobs, probes and steps. */
export function withFlags(file: Scenario, flags: ChaosFlags): Scenario {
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
    return value !== undefined && flagOf(name) in UP_FLAGS ? `-${flagOf(name)}=${value}` : [];
  });
  return readArguments(args, UP_FLAGS)[0];
}

function jobsOf({ jobs = [] }: Scenario, flags: ChaosFlags): NonNullable<Scenario["jobs"]> {
  const sources = [...jobs, ...flags.job].map((it) => (typeof it === "string" ? { file: it } : it));
  if (flags.var.length + flags["var-file"].length === 0) return sources;
  if (sources.every(({ file }) => file === undefined)) throw new UsageError("-var and -var-file need a job file");
  const vars = Object.fromEntries(flags.var.map((text) => assignmentOf("var", text)));
  return sources.map((it) => ({
    ...it,
    vars: { ...it.vars, ...vars },
    varFiles: [...(it.varFiles ?? []), ...flags["var-file"]],
  }));
}

function optionsOf(fields: Fields, flags: ChaosFlags): object {
  const given = new Map(Object.entries(flags).filter(([, value]) => !Array.isArray(value) || value.length > 0));
  const refuse = (name: string, problem: string): Error => new UsageError(`-${flagOf(name)} ${problem}`);
  return readFields(fields, (name) => given.get(flagOf(name)), refuse);
}

function flagOf(option: string): string {
  return option.replaceAll("_", "-");
}
