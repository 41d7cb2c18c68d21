// docs/events.md lists the topics and event types that the code has. The code has no list of them, so they are read from
// the files that make events, in which every capitalized string is the name of one, or of a message or field.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, test } from "vitest";
import { tableRows } from "./table-rows.ts";

const FILES = ["derive-events.ts", "event-types.ts", "failover-events.ts"];

/** Messages and fields, and the two endings of the ACL topics' types. */
const OTHER_NAMES = [
  ...["AclPolicy", "AclToken", "AclRole", "AclAuthMethod", "AclBindingRule", "AuthMethod"],
  ...["JobFailover", "RegionRecord", "VariableMetadata"],
  ...["Kind", "Topic", "Type", "Index", "Unreachable", "Failed", "Draining", "Upserted", "Deleted"],
];

function namesInCode(): Set<string> {
  const folder = resolve(import.meta.dirname, "../../packages/api/src/events");
  const source = FILES.map((name) => readFileSync(resolve(folder, name), "utf8")).join("\n");
  // Before a colon it is a key in a payload's JSON.
  const names = (source.match(/(?<=")[A-Z][A-Za-z]+(?="(?!:))/g) ?? []).filter((it) => !OTHER_NAMES.includes(it));
  return new Set(names.flatMap((it) => (it.startsWith("ACL") ? [it, `${it}Upserted`, `${it}Deleted`] : it)));
}

test("docs/events.md has every topic and event type of the code, and no other", () => {
  const topics = tableRows("events.md", "Topics").map(([topic]) => topic);
  const ofWrites = tableRows("events.md", "Jobs, evaluations, allocations, deployments and nodes").map(([it]) => it);
  const others = tableRows("events.md", "Other topics").flatMap(([, types = ""]) => types.match(/\b[A-Z]\w+/g) ?? []);
  expect([...topics, ...ofWrites, ...others].sort()).toEqual([...namesInCode()].sort());
});
