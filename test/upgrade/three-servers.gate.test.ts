import { test } from "vitest";
import { expectRollingUpgrade } from "./rolling-upgrade.ts";

test("three servers with their own NATS are upgraded from the previous release one by one, under writes", () =>
  expectRollingUpgrade({ turn: "last", credential: "a key" }));
