import { JobFileReader } from "@steppe/jobspec/reader";
import { afterAll, expect, test } from "vitest";
import { createWorld, REGISTERED } from "../testing/world.ts";

const reader = new JobFileReader();
afterAll(() => reader.close());

test.each([
  ["eu", "global"],
  ["global", ""],
])("beside the region %s, a canonical job has the region %j, and stays where it is sent", async (other, Region) => {
  const { app, calls } = createWorld({
    others: [other],
    parseJob: (file) => reader.read(file),
    answers: { jobs: { register: async () => REGISTERED } },
  });
  const payload = { JobHCL: 'job "web" {}', Canonicalize: true };
  const Job = (await app.inject({ method: "PUT", url: "/v1/jobs/parse", payload })).json();
  await app.inject({ method: "PUT", url: "/v1/jobs", payload: { Job } });
  expect(Job.Region).toBe(Region);
  expect(calls).toMatchObject([{ request: { Job: { Region: "us" } } }]);
});
