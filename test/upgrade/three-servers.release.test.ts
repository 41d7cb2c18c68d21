import { test } from "vitest";
import { expectRollingUpgrade } from "./rolling-upgrade.ts";

test.for([
  ["first", "TLS"],
  ["last", "a key"],
] as const)("three servers are upgraded with setbacks, the log's leader %s, with %s", ([turn, credential]) =>
  expectRollingUpgrade({ turn, credential, hasSetbacks: true }),
);
