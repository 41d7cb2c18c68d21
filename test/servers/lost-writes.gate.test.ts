import { test } from "vitest";
import { divergeJournals } from "./lost-writes.ts";

test("a returning server's longer journal discards the majority's writes, and the majority reports them", () =>
  divergeJournals({ alone: 120, majority: 10 }));
