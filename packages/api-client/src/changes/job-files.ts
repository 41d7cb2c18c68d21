// What the CLI and the UI read from a job file in the same way.
import type { JobInput } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";

/** As in Nomad, a job file's region and namespace take precedence over those of the command line or the page. */
export function ofJob<Api extends ApiClient>(api: Api, job: Pick<JobInput, "Region" | "Namespace">): Api {
  const { region, namespace } = api.connection;
  return api.with({ region: job.Region || region, namespace: job.Namespace || namespace });
}

/** HCL's JSON syntax has its job under the key "job". For malformed JSON, the HCL parser gives the position. */
export function isApiJson(text: string): boolean {
  try {
    return !("job" in JSON.parse(text));
  } catch {
    return false;
  }
}

/** The servers read a field's name in any case. These are the fields that a client reads too. */
const NAMES = new Map(["ID", "Region", "Namespace"].map((name) => [name.toLowerCase(), name]));

/** The job of a JSON file, which may have a "Job" wrapper. */
export function unwrapJob(given: object | null): unknown {
  const job: unknown = Object.entries(given ?? {}).find(([key]) => key.toLowerCase() === "job")?.[1] ?? given;
  if (typeof job !== "object" || job === null || Array.isArray(job)) return job;
  const named = Object.entries(job).flatMap(([key, value]) => {
    const name = NAMES.get(key.toLowerCase());
    return name === undefined ? [] : [[name, value]];
  });
  // A spread keeps the digits of long integers.
  return { ...job, ...Object.fromEntries(named) };
}
