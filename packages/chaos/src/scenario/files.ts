// Scenario files and job files. The HCL parser is loaded on demand, because most users of this package read neither.
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import type { JobSpec } from "@steppe/cluster";
import { readBytes, readJob } from "@steppe/cluster/jobs";
import { decodeUtf8 } from "@steppe/model";
import { cannotRead } from "@steppe/runtime/unreadable";
import { inContext, requireKnown, requireOne } from "../errors.ts";
import { checkFields } from "../schema/field-types.ts";
import type { JobSource, Scenario } from "../schema/scenario.ts";
import { FIELDS } from "./fields.ts";

/** A report's scenario may contain whole jobs, each of up to 1 MB. */
const SCENARIO_MB_MAX = 10;

/** Reads a scenario file. If it is invalid, rejects with the file, line and column of the error. */
export async function readScenario(file: string): Promise<Scenario> {
  const { parseScenario } = await import("./parse.ts");
  let bytes: Buffer;
  try {
    // Stops one byte beyond the limit, because a pipe or a device has no size to check beforehand.
    bytes = await buffer(createReadStream(file, { end: SCENARIO_MB_MAX * 1e6 }));
    if (bytes.length > SCENARIO_MB_MAX * 1e6) throw new Error(`a scenario may have at most ${SCENARIO_MB_MAX} MB`);
  } catch (cause) {
    throw cannotRead(file, cause);
  }
  return parseScenario(decodeUtf8(bytes, file), file);
}

/** Jobs may share variables, so each variable has to be declared by only one of them. */
export async function readJobs(sources: readonly JobSource[]): Promise<JobSpec[]> {
  const each = <T>(action: (source: JobSource) => Promise<T>): Promise<T[]> =>
    Promise.all(sources.map((it) => inContext(it, "job", () => action(it))));
  const jobs = await each(readSource);
  if (sources.every(({ vars, varFiles }) => vars === undefined && varFiles === undefined)) return jobs;
  const { assignedVariables, declaredVariables } = await import("./parse.ts");
  const declared = await each(async ({ file }) => (file ? declaredVariables(await readBytes(file), file) : []));
  await each(async ({ vars = {}, varFiles = [] }) => {
    const assigned = await Promise.all(varFiles.map(async (file) => assignedVariables(await readBytes(file), file)));
    for (const name of [...Object.keys(vars), ...assigned.flat()]) requireKnown("variable", name, declared.flat());
  });
  return jobs;
}

async function readSource(source: JobSource): Promise<JobSpec> {
  checkFields(FIELDS.job, source);
  const { file, job = {} } = source;
  requireOne("file and spec (in the library: file and job)", file, source.job);
  return await readJob(file ?? job, { ...source, sharesVariables: true });
}
