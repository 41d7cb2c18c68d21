import { mockNode } from "@steppe/model/internal";
import { expect, test } from "vitest";
import { NodeTable } from "./nodes.ts";

test("a removed node without allocations leaves no set behind", () => {
  const nodes = new NodeTable();
  nodes.put(mockNode({ ID: "gone" }));
  nodes.remove("gone");
  expect(nodes.allocationsOf("gone")).toBe(nodes.allocationsOf("never there"));
});
