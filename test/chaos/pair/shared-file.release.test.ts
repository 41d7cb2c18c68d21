// The runner starts this file alone: on a busy machine, the search would repeat its trials for starvation first.
import { join } from "node:path";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { chaos, newFolder } from "../databases/example.ts";

const SEARCH = ["search", "-seed", "1", "-kinds", "partition", join(import.meta.dirname, "scenario.hcl")];

test("trials that share a file are repeated alone", async () => {
  const variables = ["-var", "variant=correct", "-var", `data=${join(newFolder(), "values")}`];
  const { trials } = await chaos<SearchResult>(0, [...SEARCH, ...variables, "-parallel", "2", "-for", "30s"]);
  expect(trials[0]).toMatchObject({ verdict: "passed", repeated: expect.stringContaining("the trials share data") });
});
