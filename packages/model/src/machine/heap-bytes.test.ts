import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Job } from "@steppe/proto";
import { expect, test } from "vitest";
import { boundedCache } from "./heap-bytes.ts";

const jobWith = (task: object) =>
  Job.fromPartial({ ID: "web", TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", ...task }] }] });

test.each([
  ["a small job", 2000, {}],
  ["a large template", 50, { Templates: [{ EmbeddedTmpl: "x".repeat(500_000) }] }],
  ["a template beyond Latin-1", 50, { Templates: [{ EmbeddedTmpl: "ж".repeat(200_000) }] }],
  ["many variables", 50, { Env: Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`NAME_${i}`, `${i}.`])) }],
])("the estimate for %s is about its share of the heap, or up to four times that", (_name, copies, task) => {
  const program = join(import.meta.dirname, "../testing/estimate-ratio-process.ts");
  const input = Job.encode(jobWith(task)).finish();
  const ratio = Number(execFileSync(process.execPath, [program, `${copies}`], { input, encoding: "utf8" }));
  expect(ratio).toBeGreaterThan(0.9);
  expect(ratio).toBeLessThan(4);
});

test("a bounded cache evicts by the size of keys and values, and skips what cannot fit", () => {
  const cache = boundedCache(10_000);
  cache.set("small", {});
  cache.set("k".repeat(3000), {});
  cache.get("small");
  cache.set("value", { text: "v".repeat(3000) });
  cache.set("huge", { text: "v".repeat(6000) });
  expect([...cache.keys()]).toEqual(["value", "small"]);
});
