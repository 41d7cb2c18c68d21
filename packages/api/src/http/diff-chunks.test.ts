import { toJson } from "@steppe/model";
import { JobDiff } from "@steppe/proto";
import { expect, test } from "vitest";
import { diffChunks, isLong } from "./diff-chunks.ts";

test.each([0, 1, 100, 101, 250])("a diff of %i groups has the same JSON in chunks as whole", (count) => {
  const TaskGroups = Array.from({ length: count }, (_, i) => ({ Type: "Added", Name: `"TaskGroups":null ${i}` }));
  const diff = JobDiff.create({ ID: '"TaskGroups":null', TaskGroups });
  const chunks = [...diffChunks(diff, (some) => toJson("JobDiff", some))];
  expect(chunks.join("")).toBe(toJson("JobDiff", diff));
  expect(isLong(diff)).toBe(count > 100);
});
