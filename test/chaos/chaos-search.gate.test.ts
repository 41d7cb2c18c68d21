import { expect, test } from "vitest";
import type { SearchResult } from "../../packages/chaos/src/schema/search-result.ts";
import { ONLY_IN_EU, SHOP } from "../support/chaos-command.ts";
import { chaos } from "./databases/example.ts";

test("a search finds that a crash takes down a service in one region, and shrinks the faults to one", async () => {
  // A started trial always finishes, and takes over 5 s. So searching, shrinking and replaying get one trial each.
  const trials = [
    "-kinds",
    "crash",
    "-seed",
    "1",
    "-for",
    "5s",
    "-shrink-for",
    "5s",
    "-replays",
    "1",
    "-parallel",
    "1",
  ];
  const scenario = ["-regions", "eu", "-nats-nodes", "0", ...SHOP, ...ONLY_IN_EU, "-max-outage", "2s"];

  const { finding } = await chaos<SearchResult>(3, ["search", ...trials, ...scenario]);

  expect(finding?.found.length).toBeGreaterThan(1);
  expect(finding).toMatchObject({
    expectation: "service:shop/health: no outage longer than 2s",
    shrunk: [expect.stringMatching(/^crash /)],
    replays: { failed: 1, of: 1 },
  });
});
