import { canonicalizeJob, DEFAULT_LIMITS, validateJob } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import type { DeepPartial, Service } from "@steppe/proto";
import { expect, test } from "vitest";
import { takeOverServices } from "./own-services.ts";

const limits = { ...DEFAULT_LIMITS, cronError: () => undefined };
const script = { Name: "c", Type: "script", Command: "/bin/true", Interval: 1e9, Timeout: 1e9 };
const jobWith = (...Services: DeepPartial<Service>[]) =>
  mockJob({ TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", Driver: "docker", Config: { image: "a" }, Services }] }] });
const services = (job: ReturnType<typeof jobWith>) => job.TaskGroups[0]?.Tasks[0]?.Services ?? [];

test("Consul services switch to the nomad provider, and their checks stay valid on resubmission", () => {
  const job = jobWith({ Name: "web", Checks: [script] }, { Name: "db" });
  canonicalizeJob(job, { region: "global" });
  expect(validateJob(job, limits)).toEqual([]);
  expect(takeOverServices(job)).toEqual([
    expect.stringContaining("registers the services web, db and runs their checks"),
  ]);
  expect(services(job)).toMatchObject([{ Provider: "nomad", Namespace: "default" }, { Provider: "nomad" }]);
  canonicalizeJob(job, { region: "global" });
  expect([validateJob(job, limits), takeOverServices(job)]).toEqual([[], []]);
});

test("Connect services and services of the nomad provider are left unchanged", () => {
  const job = jobWith({ Name: "a", Provider: "nomad" });
  canonicalizeJob(job, { region: "global" });
  expect(takeOverServices(job)).toEqual([]);
  const mesh = jobWith({ Name: "b", Provider: "consul", Connect: { Native: true } });
  expect(takeOverServices(mesh)).toEqual([]);
  expect(services(mesh)).toMatchObject([{ Provider: "consul" }]);
});
