import { createStepClock, settle } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { CpuSlices } from "./cpu-slices.ts";

/**
 * `ask` queues scheduling passes of `eachMs` each, and `begun` counts the passes that started. `turn` runs one event
 * loop turn. Tests may change `clientsWait`.
 */
function world(clientsWait = false, eachMs = 1) {
  const clock = createStepClock();
  const turns: (() => void)[] = [];
  let spentMs = 0;
  const slices = new CpuSlices(
    {
      monotonicMs: () => clock.monotonicMs() + spentMs,
      wallNs: () => clock.wallNs(),
      after: (ms, signal) => clock.after(ms, signal),
      afterTurn: (work) => void turns.push(work),
    },
    () => it.clientsWait,
  );
  const it = { clock, clientsWait, begun: 0, ask, turn };
  async function ask(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      void slices.enter().then(() => {
        it.begun += 1;
        spentMs += eachMs;
      });
      await settle();
    }
  }
  async function turn(): Promise<void> {
    for (const work of turns.splice(0)) work();
    await settle();
  }
  return it;
}

describe("slices of scheduling", () => {
  test("work that exceeds one slice continues after an event loop turn", async () => {
    const it = world();
    await it.ask(6);
    await it.turn();
    expect(it.begun).toBe(4);
    await it.turn();
    expect(it.begun).toBe(6);
  });

  test("scheduling never starts in the event loop turn that requested it", async () => {
    const it = world();
    await it.ask(1);
    expect(it.begun).toBe(0);
    await it.turn();
    expect(it.begun).toBe(1);
  });

  test("while clients wait, a slice is short and is followed by a pause of six times its length", async () => {
    const it = world(true, 0.5);
    await it.ask(3);
    await it.turn();
    expect(it.begun).toBe(2);
    await it.turn();
    await it.clock.advance(5);
    expect(it.begun).toBe(2);
    await it.clock.advance(1);
    expect(it.begun).toBe(3);
  });

  test("new work waits for the pause to end, even if the last slice was not used up", async () => {
    const it = world(true, 0.5);
    await it.ask(1);
    await it.turn();
    await it.turn();
    await it.ask(1);
    await it.turn();
    expect(it.begun).toBe(1);
    await it.clock.advance(3);
    expect(it.begun).toBe(2);
  });

  test("a pause ends early after two consecutive checks find no waiting client", async () => {
    const it = world(true, 0.5);
    await it.ask(3);
    await it.turn();
    await it.turn();
    it.clientsWait = false;
    await it.clock.advance(1);
    it.clientsWait = true;
    await it.clock.advance(1);
    it.clientsWait = false;
    await it.clock.advance(1);
    expect(it.begun).toBe(2);
    await it.clock.advance(1);
    expect(it.begun).toBe(3);
  });

  test("after an idle period, new work starts in the next event loop turn", async () => {
    const it = world();
    await it.ask(1);
    await it.turn();
    await it.turn();
    await it.ask(1);
    await it.turn();
    expect(it.begun).toBe(2);
  });
});
