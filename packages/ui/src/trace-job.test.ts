import { expect, test } from "vitest";
import { jobOfTrace } from "./trace-job.ts";

const step = (Region: string, Name: string, Detail = "") => ({ Region, Name, Detail, Namespace: "prod", JobID: "web" });

test.for([
  ["us", [step("us", "commit")]],
  ["eu", [step("us", "forward", "to eu-server-1.eu")]],
  ["eu", [step("us", "forward", "to eu through ap-server-1.ap")]],
  ["eu", [step("us", "queue", "for eu, ap"), step("us", "commit")]],
  ["eu", [step("us", "forward", "to us-server-1.us"), step("us", "forward", "to host.example.eu")]],
  ["us", [step("us", "evaluation"), step("us", "queue", "for eu")]],
] as const)("a write that arrives in us is about a job in %s (%#)", ([region, steps]) => {
  expect(jobOfTrace([step("us", "jobs.register"), ...steps])).toEqual({ region, namespace: "prod", id: "web" });
});

test("a write that names no job has none", () => {
  expect(jobOfTrace([{ ...step("us", "commit"), JobID: "" }])).toBeUndefined();
});
