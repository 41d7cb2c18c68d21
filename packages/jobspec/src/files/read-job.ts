import { createClock, createRandom } from "@steppe/runtime";
import type { HclFunction } from "../hcl/functions.ts";
import { type JobSource, parseJob } from "../job/parse-job.ts";
import { machineFunctions } from "./machine-functions.ts";

/** The job of a job file, as JSON of the API with nothing filled in. Throws with the place of what is wrong. */
export function readJob(source: JobSource): object {
  const functions = new Map<string, HclFunction>([
    ...machineFunctions(createClock(), createRandom()),
    ...(source.functions ?? []),
  ]);
  return parseJob({ ...source, functions });
}
