import { test } from "vitest";
import { expectNoFailure, recordedRuns } from "./testing/expect-run.ts";

const RUNS = recordedRuns(new URL("regressions.jsonl", import.meta.url));

test.each(RUNS)("simulator: $name", ({ plan }) => expectNoFailure(plan));
