import { dirname, resolve } from "node:path";
import { isApiJson, type Job, type JobSubmission, unwrapJob } from "@steppe/api-client";
import { assignments, decodeHcl, readJob } from "@steppe/jobspec/files";
import { assignmentOf, type Flags, UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { nameOfInput, parseJson, readHclInput, readNamedFile } from "../read-input.ts";
import { fileFunctions, type WillRead } from "./file-functions.ts";

export const JOB_FILE_FLAGS = section("Job file options", {
  var: flag.texts(
    "NAME=VALUE",
    "Set an HCL variable of the job file; repeatable. The environment variable NOMAD_VAR_name sets one too.",
  ),
  "var-file": flag.texts("PATH", "Read HCL variables from this file; repeatable."),
  json: flag.switch('Parse the job file as JSON, in the format that "steppe job inspect" prints. Default: detected.'),
  "hcl2-strict": flag.negatable("Ignore values given for variables that the job file does not declare."),
  "consul-namespace": flag.text("NAME", "Consul namespace to store in the job."),
  "vault-namespace": flag.text("NAME", "Vault namespace to store in the job."),
});

export interface ReadJob {
  readonly Job: Job;
  readonly Submission: Partial<JobSubmission>;
}

/**
 * Parses a job file. Also returns its source and variables as `Submission`, which is stored with the job. `willRead`
 * gets each path at which an HCL function looks for a file.
 */
export async function readJobFile(
  path: string | undefined,
  flags: Flags<typeof JOB_FILE_FLAGS>,
  willRead?: WillRead,
): Promise<ReadJob> {
  if (path === undefined) throw new UsageError("FILE is required");
  const { Job, Submission } = await read(path, flags, willRead);
  const { "consul-namespace": ConsulNamespace, "vault-namespace": VaultNamespace } = flags;
  const more = { ...(ConsulNamespace && { ConsulNamespace }), ...(VaultNamespace && { VaultNamespace }) };
  return { Job: { ...Job, ...more }, Submission };
}

async function read(path: string, flags: Flags<typeof JOB_FILE_FLAGS>, willRead?: WillRead): Promise<ReadJob> {
  const Source = await sourceOf(path);
  if (flags.json || isApiJson(Source)) {
    if (!flags.json && flags["hcl2-strict"] && flags.var.length + flags["var-file"].length > 0)
      throw new Error(`${nameOfInput(path)} is not in HCL, so it has no variables`);
    return { Job: await jobOfJson(Source, path), Submission: { Source, Format: "json" } };
  }
  const texts = new Map(flags.var.map((text) => assignmentOf("var", text)));
  const environment = new Map(Object.entries(process.env).flatMap(([name, value]) => fromEnvironment(name, value)));
  const files = flags["var-file"].map((filename) => ({
    filename,
    text: decodeHcl(readNamedFile(filename), filename),
  }));
  const working = process.cwd();
  const jobFile = isLocalFile(path) ? dirname(resolve(path)) : working;
  const warned = new Set<string>();
  const warn = (message: string) => {
    if (warned.size < warned.add(message).size) process.stderr.write(`Warning: ${message}\n`);
  };
  const Job = readJob({
    text: Source,
    filename: nameOfInput(path),
    variables: { files, texts, environment, isStrict: flags["hcl2-strict"] },
    functions: new Map(fileFunctions({ jobFile, working }, warn, willRead)),
  }) as Job;
  // Whoever runs the submission again takes these for flags, which override the files. The environment does not.
  const assigned = assignments(files);
  const VariableFlags = Object.fromEntries([...[...environment].filter(([name]) => !assigned.has(name)), ...texts]);
  const Variables = files.map(({ text }) => text).join("\n");
  return { Job, Submission: { Source, Format: "hcl2", VariableFlags, Variables } };
}

/** Parses a JSON job, with or without a "Job" wrapper. Checks the field types, but returns the job as written. */
async function jobOfJson(text: string, path: string): Promise<Job> {
  const job = unwrapJob(await parseJson<object | null>(text, path)) as Job;
  // Imported lazily: the schema of all messages takes long to load, and a job in HCL does not need it.
  const { checkJobFields } = await import("./job-fields.ts");
  try {
    checkJobFields(job);
  } catch (cause) {
    throw new Error(`${nameOfInput(path)}: ${(cause as Error).message}`, { cause });
  }
  return job;
}

export function isLocalFile(path: string | undefined): path is string {
  return path !== undefined && path !== "-" && !isUrl(path);
}

function isUrl(path: string): boolean {
  return /^https?:\/\//.test(path);
}

async function sourceOf(path: string): Promise<string> {
  if (!isUrl(path)) return await readHclInput(path);
  const response = await fetch(path).catch((cause: Error) => {
    const reason = (cause.cause as NodeJS.ErrnoException | undefined) ?? cause;
    throw new Error(`cannot download ${path}: ${reason.message || "the connection failed"}; check the URL`, { cause });
  });
  if (!response.ok) throw new Error(`cannot download ${path}: ${response.status} ${response.statusText}`);
  return decodeHcl(await response.bytes(), path);
}

function fromEnvironment(name: string, value = ""): [string, string][] {
  const [, variable = ""] = /^NOMAD_VAR_(.+)$/.exec(name) ?? [];
  return variable === "" ? [] : [[variable, value]];
}
