import { test } from "vitest";
import { expectRollingUpgrade } from "./rolling-upgrade.ts";

test("three servers are upgraded from the previous release one by one, under writes", () =>
  expectRollingUpgrade("last", "a key"));
