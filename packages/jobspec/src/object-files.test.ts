// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
import { expect, it } from "vitest";
import { parseNamespace, parseNodePool, parseVariable, parseVolume } from "./object-files.ts";

it("a namespace file is parsed into the API's fields", () => {
  const text = `
    name        = "shop"
    description = "For shops"
    meta { owner = "ann" }
    capabilities { enabled_task_drivers = ["docker"] }
    node_pool_config {
      default = "gpu"
      allowed = ["gpu-*"]
    }`;
  expect(parseNamespace(text, "ns.hcl")).toEqual({
    Name: "shop",
    Description: "For shops",
    Meta: { owner: "ann" },
    Capabilities: { EnabledTaskDrivers: ["docker"] },
    NodePoolConfiguration: { Default: "gpu", Allowed: ["gpu-*"] },
  });
});

it("a namespace's extra claims keep their references", () => {
  const text = `required_extra_claims { team = "a" }\noptional_extra_claims { job = "\${job.id}" }`;
  expect(parseNamespace(text, "ns.hcl")).toEqual({
    RequiredExtraClaims: { team: "a" },
    OptionalExtraClaims: { job: `\${job.id}` },
  });
});

it("a node pool takes its name from the block's label", () => {
  const text = `
    node_pool "gpu" {
      description       = "With cards"
      node_identity_ttl = "24h"
      scheduler_config { scheduler_algorithm = "spread" }
    }`;
  expect(parseNodePool(text, "pool.hcl")).toEqual({
    Name: "gpu",
    Description: "With cards",
    NodeIdentityTTL: 86_400_000_000_000,
    SchedulerConfiguration: { SchedulerAlgorithm: "spread" },
  });
});

it.each([
  ["", 'pool.hcl must contain exactly one block: node_pool "name" { … }'],
  ['node_pool "a" {}\nnode_pool "b" {}', 'pool.hcl must contain exactly one block: node_pool "name" { … }'],
  ['node_pool "a" { size = 1 }', 'an option named "size" is not expected here'],
])("%j is refused", (text, message) => {
  expect(() => parseNodePool(text, "pool.hcl")).toThrow(message);
});

it.each([
  ["HCL", 'path = "a"\nitems {\n  user = "me"\n  port = 80\n}', { Path: "a", Items: { user: "me", port: "80" } }],
  ["JSON", '{"Path": "a", "ModifyIndex": 7, "Items": {"user": "me"}}', { ModifyIndex: 7, Items: { user: "me" } }],
  ["only items", '{"user": "me"}', { Items: { user: "me" } }],
  ["a dollar sign", 'items { "a.b" = "${x}" }', { Items: { "a.b": "${x}" } }],
])("a variable file with %s is parsed", (_, text, variable) => {
  expect(parseVariable(text, "v")).toMatchObject(variable);
});

it.each(['{"a": {"b": 1}}', '{"Items": {"a": [1]}}', '{"a": null}', "items { a { b = 1 } }"])(
  "a variable file with a non-string item is rejected: %s",
  (text) => {
    expect(() => parseVariable(text, "v")).toThrow(/^v:1:.*must be a string/);
  },
);

it.each([
  ["10G", 10e9],
  ["1.5 KiB", 1536],
  ["7", 7],
])("a volume capacity of %s is converted to bytes", (size, bytes) => {
  expect(parseVolume(`type = "host"\ncapacity_max = "${size}"`, "v").RequestedCapacityMaxBytes).toBe(bytes);
});

it.each([
  ['type = "csi"', "CSI volumes are not supported"],
  ['type = "host"\ncapacity = "much"', 'capacity must be a size such as "10GiB"'],
])("a volume's file is refused: %s", (text, message) => {
  expect(() => parseVolume(text, "v")).toThrow(message);
});
