// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
import { Job } from "@steppe/proto";
import { expect, test } from "vitest";
import { chooseInterpolation } from "./interpolation.ts";

const jobWith = (command: string, InterpolatesAsNomad = false) =>
  Job.create({ TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", Config: { command }, InterpolatesAsNomad }] }] });

const ESCAPE = "echo $${A}";

test.each([
  ["a new task", undefined, ESCAPE, true, undefined],
  ["an earlier release's task, unchanged", jobWith(ESCAPE), ESCAPE, false, "until the task is changed"],
  ["an earlier release's task, changed", jobWith("true"), ESCAPE, true, "are now read as on Nomad"],
  ["an earlier release's task with plain references", jobWith("${A}"), "${A}", false, undefined],
])("chooses the interpolation rules and warning for %s", (_, stored, command, isAsNomad, warning) => {
  // A gRPC client can set `InterpolatesAsNomad`, so check that its value is ignored.
  const job = jobWith(command, !isAsNomad);
  const view = { jobs: { get: () => stored && { job: stored } } } as never;
  const warnings = chooseInterpolation(job, view);
  expect(job.TaskGroups[0]?.Tasks[0]?.InterpolatesAsNomad).toBe(isAsNomad);
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)]);
});
