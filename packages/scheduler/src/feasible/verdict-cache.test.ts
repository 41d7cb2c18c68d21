import { mockJob, mockNode } from "@steppe/model/internal";
import { Job, TaskGroup } from "@steppe/proto";
import { State } from "@steppe/state";
import { expect, test } from "vitest";
import { VerdictCache } from "./verdict-cache.ts";

test("a few jobs with long constraints evict a small job from the cache", () => {
  const [cache, { nodes }] = [new VerdictCache(), new State()];
  const verdictsOn = (RTarget: string) => {
    const job = { ...mockJob(), Constraints: [{ LTarget: "rack", Operand: "=", RTarget }] };
    return cache.of(job, job.TaskGroups[0] as TaskGroup, nodes);
  };
  const small = verdictsOn("small");
  expect(verdictsOn("small")).toBe(small);
  for (let n = 0; n < 10; n++) verdictsOn(String(n).repeat(200_000));
  expect(verdictsOn("small")).not.toBe(small);
});

test("the cache stays bounded while nodes of distinct classes come and go", () => {
  const [cache, { nodes }, job] = [new VerdictCache(), new State(), mockJob()];
  let most = 0;
  for (let n = 0; n < 3_000; n++) {
    nodes.put(mockNode({ ID: `node-${n}`, Datacenter: `dc-${n}`, ComputedClass: `class-${n}` }));
    const values = cache.spreadValues(`\${node.datacenter}`, nodes);
    values.facts.refresh(nodes);
    most = Math.max(most, values.valueCount, cache.of(job, job.TaskGroups[0] as TaskGroup, nodes).valueCount);
    nodes.remove(`node-${n}`);
  }
  expect(most).toBeGreaterThan(1);
  expect(most).toBeLessThan(1_100);
});

test("Java singletons with and without an image are fenced by different drivers, and share no verdicts", () => {
  const [cache, { nodes }] = [new VerdictCache(), new State()];
  const job = Job.create({ Meta: { steppe_singleton: "true" }, Multiregion: { Regions: [{ Name: "eu" }] } });
  const verdictsOf = (Config: object) =>
    cache.of(job, TaskGroup.create({ Tasks: [{ Driver: "java", Config }] }), nodes);
  expect(verdictsOf({ image: "a" })).toBe(verdictsOf({ image: "b" }));
  expect(verdictsOf({ image: "a" })).not.toBe(verdictsOf({}));
});
