import type { Fields } from "../schema/field-types.ts";
import { FIELDS } from "./fields.ts";
import type { Plan } from "./plan.ts";
import { hasFunctions } from "./workloads.ts";

/** A scenario file that needs no other file. Random faults are written out, so that they can be edited. */
export function formatScenario(plan: Plan): string {
  const { name, durationMs, readyTimeoutMs, allowHostCommands, seed, probes, steps } = plan;
  const isDrawn = seed !== undefined && steps.length > 0;
  const functionProbes = new Set(probes.filter(({ run }) => run !== undefined).map((probe) => probe.name));
  const sections = [
    `# Replay with: steppe chaos run scenario.hcl${isDrawn ? `\n# The steps were generated from seed ${seed}.` : ""}`,
    options(FIELDS.scenario, isDrawn ? { name, durationMs, readyTimeoutMs, allowHostCommands } : plan).join("\n"),
    block("cluster", FIELDS.cluster, plan.cluster),
    ...probes.map((it) => (it.run ? omitted("probe", it.name) : block(`probe ${quote(it.name)}`, FIELDS.probe, it))),
    ...plan.workloads.map((it) =>
      hasFunctions(it) ? omitted("workload", it.name) : block(`workload ${quote(it.name)}`, FIELDS.workload, it),
    ),
    ...steps.map((it) => (it.run ? omitted("step", it.name) : block("step", FIELDS.step, it))),
    ...plan.faults.map((it) => block(`fault ${quote(it.name)}`, FIELDS.fault, it)),
    ...plan.checks.map((it) =>
      it.run || functionProbes.has(it.probe ?? "") ? omitted("check", it.name) : block("check", FIELDS.check, it),
    ),
    block("expect", FIELDS.expect, plan.expect),
    ...plan.jobs.map((job) => block("job", FIELDS.job, { job })),
  ];
  return `${sections.filter((it) => it !== "").join("\n\n")}\n`;
}

function omitted(type: string, name = "function"): string {
  return `# The ${type} ${quote(name)} calls a function in the test code, so it is not replayed.`;
}

function block(head: string, fields: Fields, values: object): string {
  const lines = options(fields, values);
  return lines.length === 0 ? "" : `${head} {\n${indent(lines)}\n}`;
}

function options(fields: Fields, values: object): string[] {
  const given = new Map<string, unknown>(Object.entries(values));
  const set = Object.entries(fields).filter(([, [property]]) => given.get(property) !== undefined);
  const width = Math.max(...set.map(([name]) => name.length));
  return set.map(([name, [property, type]]) => {
    const value = given.get(property);
    return `${name.padEnd(width)} = ${expression(type.write?.(value) ?? value)}`;
  });
}

function expression(value: unknown): string {
  if (typeof value === "string") return quote(value);
  if (Array.isArray(value)) return `[${value.map(expression).join(", ")}]`;
  if (typeof value !== "object" || value === null) return String(value);
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  if (entries.length === 0) return "{}";
  return `{\n${indent(entries.map(([key, item]) => `${quote(key)} = ${expression(item)}`))}\n}`;
}

function indent(lines: readonly string[]): string {
  return `  ${lines.join("\n").replaceAll("\n", "\n  ")}`;
}

/** HCL has JSON's escapes, except for `\b` and `\f`, and would interpolate `${` and `%{`. */
export function quote(text: string): string {
  return JSON.stringify(text)
    .replace(/\\./g, (it) => it.replace("b", "u0008").replace("f", "u000c"))
    .replace(/[$%](?=\{)/g, "$&$&");
}
