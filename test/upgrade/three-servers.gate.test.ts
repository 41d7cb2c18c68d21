import { test } from "vitest";
import { expectRollingUpgrade } from "./rolling-upgrade.ts";

test("three servers are upgraded from the newest release one by one, under writes", () =>
  expectRollingUpgrade("f0523dbb", "last", "a key"));
