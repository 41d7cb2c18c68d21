// A start outlasts a nats-server that hangs after it has become ready.
import { describe, test } from "vitest";
import { HANG, outlasts } from "./cold-start.ts";

const RELOADED = "Reloaded server configuration";

describe("a cold start completes", () => {
  test("when a nats-server hangs in its first reload", () =>
    outlasts({ at: ["Server is ready", HANG] }, "waiting for nats-server to reload"));
  test("when a nats-server hangs before the agent connects", () =>
    outlasts({ at: [RELOADED, HANG] }, "cannot connect to nats-server"));
});
