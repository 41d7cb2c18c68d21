import type { NatsConnection } from "@steppe/log/nats";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, test, vi } from "vitest";
import { StoreSyncs } from "./store-syncs.ts";

test("the loop ends although the closed connection never answers its last ping", async () => {
  const never = vi.fn(() => new Promise(() => undefined));
  const system = { status: async function* () {}, request: never, flush: never } as unknown as NatsConnection;
  const [clock, stop, ended] = [createStepClock(), new AbortController(), vi.fn()];
  void new StoreSyncs("/nats", clock).run(system, () => ["STEPPE"], stop.signal).then(ended);
  await clock.advance(1000);
  expect(never).toHaveBeenCalledTimes(2);
  stop.abort();
  await clock.advance(1);
  expect(ended).toHaveBeenCalled();
});
