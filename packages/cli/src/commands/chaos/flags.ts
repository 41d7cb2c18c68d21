// The command's flags as a scenario. A flag has the name of the scenario file's option, with dashes.
import { type ClusterShape, FIELDS, type Fields, readFields, type Scenario } from "@steppe/cluster/chaos";
import { assignmentOf, type Flags, readFlags, UsageError } from "../../command-line.ts";
import { UP_FLAGS, type UpFlags } from "../cluster/up-flags.ts";

export const FLAGS = {
  ...UP_FLAGS,
  job: "texts",
  var: "texts",
  "var-file": "texts",
  probe: "texts",
  fault: "texts",
  seed: "text",
  kinds: "list",
  overlap: "toggle",
  duration: "text",
  "ready-timeout": "text",
  "max-outage": "text",
  "min-availability": "text",
  "max-latency": "text",
  "max-recovery": "text",
  "max-lost-writes": "text",
  "max-doubled-writes": "text",
  "max-unchecked-writes": "text",
  report: "text",
  json: "switch",
  dir: "text",
} as const;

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
  return readFlags(args, UP_FLAGS);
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
