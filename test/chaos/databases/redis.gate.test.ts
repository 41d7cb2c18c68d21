import { join } from "node:path";
import { test } from "vitest";
import { EXAMPLES } from "./example.ts";
import { expectCaught, expectPassed } from "./redis.ts";

const PARTITION = join(EXAMPLES, "redis/partition.hcl");
const NO_FAULT = join(EXAMPLES, "redis/scenario.hcl");

test("Redis: a partition causes lost writes and two primaries", () => expectCaught(PARTITION));
test("Redis: passes with no fault", () => expectPassed(NO_FAULT));
