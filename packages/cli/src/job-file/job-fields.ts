import { fromJson } from "@steppe/model";

/** Throws if a field of a job in JSON has the wrong type. */
export function checkJobFields(job: object): void {
  fromJson("Job", job);
}
