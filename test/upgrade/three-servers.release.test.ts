import { test } from "vitest";
import { expectRollingUpgrade } from "./rolling-upgrade.ts";

test("three servers with TLS are upgraded from the previous release, the log's leader first", () =>
  expectRollingUpgrade({ turn: "first", credential: "TLS" }));
