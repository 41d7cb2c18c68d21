import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { cannotRead } from "@steppe/runtime/unreadable";
import { steppeCommand } from "../host/command.ts";
import type { JobSpec } from "./spec.ts";

interface ReadOptions {
  readonly vars?: Readonly<Record<string, unknown>> | undefined;
  readonly varFiles?: readonly string[] | undefined;
  readonly region?: string | undefined;
  /** Ignore variables that this job does not declare, because they may be meant for other jobs. */
  readonly sharesVariables?: boolean;
}

/** `source` is the path of a file in HCL or JSON, or a job in the format of the HTTP API. */
export async function readJob(source: string | object, options: ReadOptions): Promise<JobSpec> {
  const { vars = {}, varFiles = [], region, sharesVariables } = options;
  const name = typeof source === "string" ? source : "the specification";
  if (typeof source !== "string" && !sharesVariables && Object.keys(vars).length + varFiles.length > 0)
    throw new Error(`${name} is not in HCL, so it has no variables`);
  const given = (typeof source === "string" ? await readJobFile(source, options) : source) as JobSpec & {
    Job?: JobSpec;
  };
  const job = given.Job ?? given;
  if (typeof job.ID !== "string" || job.ID === "") throw new Error(`${name} has no job ID`);
  if (region === undefined) return job;
  if (job.Multiregion?.Regions?.length) throw new Error(`${job.ID} has a multiregion block, so region cannot be set`);
  return { ...job, Region: region };
}

/** The CLI reads the file, in a subprocess, because some HCL functions need a newer Node than the caller may run on. */
async function readJobFile(file: string, { vars = {}, varFiles = [], sharesVariables }: ReadOptions): Promise<object> {
  // A wrong path fails at once, under the name that the caller gave.
  await readBytes(file);
  const [command = "", ...first] = await steppeCommand();
  const flags = [
    `-hcl2-strict=${!sharesVariables}`,
    ...Object.entries(vars).flatMap(([name, value]) => (value === undefined ? [] : `-var=${name}=${asFlag(value)}`)),
    ...varFiles.map((path) => `-var-file=${path}`),
  ];
  const args = [...first, "job", "run", "-output", ...flags, resolve(file)];
  const { stdout } = await promisify(execFile)(command, args, { maxBuffer: Infinity }).catch((cause) => {
    throw new Error(cause.stderr?.replace(/^steppe: /, "").trimEnd() || `cannot parse ${file}`, { cause });
  });
  return JSON.parse(stdout);
}

/** Formats a `-var` value. Lists and objects are parsed as HCL, so the template markers `${` and `%{` are escaped. */
function asFlag(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value).replaceAll(/([$%])\{/g, "$1$1{");
}

export async function readBytes(file: string): Promise<Uint8Array> {
  try {
    return await readFile(file);
  } catch (cause) {
    throw cannotRead(file, cause);
  }
}
