// Jobs in the JSON of Nomad 0.5, and in the current JSON that a GET returns.

import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { PERIODIC_JOB, SEED_JOB, TASK_NETWORK_JOB } from "@steppe/model/internal";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

let region: HttpRegion;

beforeEach(async () => {
  region = await openHttpRegion();
});

afterEach(() => region.close());

const jobOf = (form: unknown): { ID: string } => {
  const { Job } = form as { Job?: { ID: string } };
  return Job ?? (form as { ID: string });
};

describe.each([
  ["the example of the API documentation", SEED_JOB],
  ["networks at the task", TASK_NETWORK_JOB],
  ["a periodic job", PERIODIC_JOB],
])("a job in Nomad 0.5's format: %s", (_, form) => {
  test("registers, and resubmitting the result of a GET creates no new version", async () => {
    const job = jobOf(form);
    expect(await region.call("PUT", "/v1/jobs", { Job: job })).toMatchObject({ status: 200 });
    const url = `/v1/job/${encodeURIComponent(job.ID)}`;
    const today = await region.call("GET", url);
    expect(today.json).toMatchObject({
      ID: job.ID,
      Version: 0,
      Namespace: "default",
      NodePool: "default",
      Stop: false,
    });
    expect(await region.call("PUT", url, { Job: today.json })).toMatchObject({ status: 200 });
    expect((await region.call("GET", url)).json).toEqual(today.json);
  });
});
