import {
  type Clock,
  canonicalizeJob,
  formatByteSize,
  fromJson,
  listToJson,
  type Random,
  SteppeError,
  toJson,
} from "@steppe/model";
import type { Job } from "@steppe/proto";
import { parseJob } from "../job/parse-job.ts";
import { machineFunctions } from "./machine-functions.ts";

/** Reads a job file's text, with assignments to its variables; nothing is filled in. Throws `invalid`. */
export type ParseJob = (text: string, variables: string, flags?: Readonly<Record<string, string>>) => Job;

const FILENAME = "input.hcl";
/** Bytes of a job file with its variables, as for Nomad. */
const SOURCE_MAX = 1_000_000;

export function createParseJob(clock: Pick<Clock, "wallNs">, random: Pick<Random, "id" | "bytes">): ParseJob {
  return (text, variables, flags = {}) => {
    const texts = new Map(Object.entries(flags));
    const bytes = [text, variables, ...texts.keys(), ...texts.values()].reduce(
      (sum, it) => sum + Buffer.byteLength(it),
      0,
    );
    if (bytes > SOURCE_MAX) {
      const [is, most] = [formatByteSize(bytes), formatByteSize(SOURCE_MAX)];
      throw new SteppeError("invalid", `job source size of ${is} exceeds maximum of ${most}`);
    }
    const functions = machineFunctions(clock, random);
    const given = { files: [{ filename: "variables.hcl", text: variables }], texts };
    return fromJson<Job>("Job", parseJob({ text, filename: FILENAME, variables: given, functions }));
  };
}

/** The job's JSON: with defaults filled in, or as it is written. */
export function jobAnswer(job: Job, canonicalize: boolean, region = "global"): string {
  // They are for registrations, and never shown.
  const shown = { ...job, ConsulToken: "", VaultToken: "" };
  if (!canonicalize) return withNulls(shown);
  canonicalizeJob(shown, { region });
  return toJson("Job", shown);
}

/** What a job file does not set is null to the API's clients, who fill it in themselves. */
function withNulls({ TaskGroups, ...job }: Job): string {
  const fields = Object.entries(JSON.parse(toJson("Job", { ...job, TaskGroups: [] })) as Record<string, unknown>);
  const groups = TaskGroups.length === 0 ? "null" : listToJson("TaskGroup", TaskGroups);
  const texts = fields.map(([name, value]) => {
    const isUnset = value === "" || value === 0 || value === false;
    return `"${name}":${name === "TaskGroups" ? groups : JSON.stringify(isUnset ? null : value)}`;
  });
  return `{${texts.join(",")}}`;
}
