// Searches with the default waits.
import { join } from "node:path";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { chaos } from "../databases/example.ts";

const SEARCH = ["search", "-seed", "1", "-kinds", "partition", join(import.meta.dirname, "scenario.hcl")];

test("a loss is shrunk to one short partition, which reproduces", async () => {
  const { finding } = await chaos<SearchResult>(3, SEARCH);
  expect(finding).toMatchObject({ shrunk: [expect.stringMatching(/ -for [12]s$/)], replays: { failed: 3, of: 3 } });
});
