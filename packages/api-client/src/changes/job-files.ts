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

/** The job of a JSON file, which may have a "Job" wrapper. */
export function unwrapJob(given: object | null): unknown {
  return Object.entries(given ?? {}).find(([key]) => key.toLowerCase() === "job")?.[1] ?? given;
}
