import { encodeRecord } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import type { Feed } from "./feed.ts";
import { RemoteLog } from "./remote-log.ts";

test("a busy region is polled without pause until the replica catches up, then every 100 ms", async () => {
  const clock = createStepClock();
  let polls = 0;
  const federation: Feed = {
    async *snapshot() {},
    async entries({ After }) {
      polls += 1;
      const Packed = encodeRecord({ index: After + 1, payload: Uint8Array.of(1) });
      return { Gone: polls > 10, Packed, Last: Math.max(3, After + 1), HeldMs: 0, SilentMs: 0 };
    },
  };
  const asIs = async (bytes: Uint8Array) => bytes;
  const compression = { compress: asIs, decompress: asIs };
  const parts = { federation, compression, clock, logger: silentLogger };
  const log = new RemoteLog({ ...parts, region: "eu", token: "", admit: () => undefined });
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  void log.tail(0, () => undefined, stopping.signal);
  await settle();
  await clock.advance(99);
  expect(polls).toBe(3);
  await clock.advance(1);
  await settle();
  expect(polls).toBe(4);
});
