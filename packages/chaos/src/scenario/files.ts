// Scenario files and job files. The HCL parser is loaded on demand, because most users of this package read neither.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { steppeCommand } from "@steppe/cluster";
import { inContext, messageOf, requireKnown, requireOne } from "../errors.ts";
import { checkFields } from "../schema/field-types.ts";
import type { JobSpec } from "../schema/job.ts";
import type { JobSource, Scenario } from "../schema/scenario.ts";
import { FIELDS } from "./fields.ts";

/** Reads a scenario file. If it is invalid, rejects with the file, line and column of the error. */
export async function readScenario(file: string): Promise<Scenario> {
  const { parseScenario } = await import("./parse.ts");
  return parseScenario(await readText(file), file);
}

/** Jobs may share variables, so each variable has to be declared by only one of them. */
export async function readJobs(sources: readonly JobSource[]): Promise<JobSpec[]> {
  const each = <T>(action: (source: JobSource) => Promise<T>): Promise<T[]> =>
    Promise.all(sources.map((it) => inContext(it, "job", () => action(it))));
  const jobs = await each(readJob);
  if (sources.every(({ vars, varFiles }) => vars === undefined && varFiles === undefined)) return jobs;
  const { assignedVariables, declaredVariables } = await import("./parse.ts");
  const declared = await each(async ({ file }) => (file ? declaredVariables(await readText(file), file) : []));
  await each(async ({ vars = {}, varFiles = [] }) => {
    const assigned = await Promise.all(varFiles.map(async (file) => assignedVariables(await readText(file), file)));
    for (const name of [...Object.keys(vars), ...assigned.flat()]) requireKnown("variable", name, declared.flat());
  });
  return jobs;
}

async function readJob(source: JobSource): Promise<JobSpec> {
  checkFields(FIELDS.job, source);
  const { file, region } = source;
  requireOne("file and spec (in the library: file and job)", file, source.job);
  const given = (file === undefined ? source.job : await readJobFile(file, source)) as JobSpec & { Job?: JobSpec };
  const job = given.Job ?? given;
  if (typeof job.ID !== "string" || job.ID === "") throw new Error(`${file ?? "the specification"} has no job ID`);
  if (region === undefined) return job;
  if (job.Multiregion?.Regions?.length) throw new Error(`${job.ID} has a multiregion block, so region cannot be set`);
  return { ...job, Region: region };
}

async function readJobFile(file: string, { vars = {}, varFiles = [] }: JobSource): Promise<object> {
  const json = apiJsonOf(await readText(file));
  if (json !== undefined) return json;
  // Parsed by the steppe command, because some HCL functions need a newer Node than the caller may run on.
  const [command = "", ...first] = await steppeCommand();
  const flags = [
    ...Object.entries(vars).map(([name, value]) => `-var=${name}=${value}`),
    ...varFiles.map((path) => `-var-file=${path}`),
  ];
  const args = [...first, "job", "run", "-output", "-hcl2-strict=false", ...flags, resolve(file)];
  const { stdout } = await promisify(execFile)(command, args, { maxBuffer: Infinity }).catch((cause) => {
    throw new Error(cause.stderr?.replace(/^steppe: /, "").trimEnd() || `cannot parse ${file}`, { cause });
  });
  return JSON.parse(stdout);
}

/** Undefined for HCL, for HCL's JSON syntax, and for broken JSON, in which the HCL parser will find the line. */
function apiJsonOf(text: string): object | undefined {
  try {
    const json = JSON.parse(text);
    return "job" in json ? undefined : json;
  } catch {
    return undefined;
  }
}

async function readText(file: string): Promise<string> {
  try {
    const bytes = await readFile(file);
    // Each ASCII character has a zero byte there, and the first follows the byte-order mark at the latest.
    if (bytes.subarray(0, 4).includes(0)) throw new Error("the text is in UTF-16; save it as UTF-8");
    return new TextDecoder().decode(bytes);
  } catch (cause) {
    throw new Error(`cannot read ${file}: ${messageOf(cause)}`, { cause });
  }
}
