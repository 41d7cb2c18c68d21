import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { ApiClient } from "../calls/api-client.ts";
import { Failover } from "./failover.ts";
import type { Agent } from "./transport.ts";

const RETRY_FOR_MS = 30_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

async function* bytes(text: string) {
  yield Buffer.from(text);
}

describe.each([
  ["the published client", false],
  ["the CLI's and the UI's transport", true],
])("%s", (_, failsFast) => {
  const over = (send: Agent["send"]) => new Failover([{ address: "agent", send }], failsFast).send;

  /** An agent that refuses the first requests. Nothing but the refusal makes it safe to send a signal again. */
  async function signalTask(refusals: number) {
    const times: number[] = [];
    const transport = over(async () => {
      if (times.push(performance.now()) > refusals) return { status: 200, headers: {}, body: bytes('"ok"') };
      return { status: 429, headers: { "retry-after": "4", "steppe-error-code": "overloaded" }, body: bytes("busy") };
    });
    const called = new ApiClient({ transport }).call("PUT /v1/client/allocation/{id}/signal", { id: "a", body: {} });
    const result = called.catch(({ code }) => code);
    await vi.runAllTimersAsync();
    return { result: await result, times };
  }

  test("sends a refused write again, no sooner than `Retry-After` asks", async () => {
    const { result, times } = await signalTask(1);
    expect([result, times.length]).toEqual(["ok", 2]);
    expect(Number(times[1]) - Number(times[0])).toBeGreaterThanOrEqual(4_000);
  });

  test("gives up with `overloaded` rather than wait beyond its time", async () => {
    const { result, times } = await signalTask(Number.POSITIVE_INFINITY);
    expect(result).toBe("overloaded");
    expect(Number(times.at(-1)) - Number(times[0])).toSatisfy((ms: number) => ms >= 23_000 && ms <= RETRY_FOR_MS);
  });
});
