import { countReachable } from "@steppe/runtime/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Fifo } from "./fifo.ts";

describe("Fifo", () => {
  const moves = fc.array(fc.tuple(fc.constantFrom("push", "shift"), fc.integer({ min: 1, max: 3_000 })), {
    maxLength: 12,
  });
  it("behaves like an array under any sequence of pushes and shifts", () => {
    fc.assert(
      fc.property(moves, (moves) => {
        const fifo = new Fifo<number>();
        let list: number[] = [];
        let next = 0;
        for (const [move, times] of moves) {
          if (move === "shift") {
            expect(Array.from({ length: times }, () => fifo.shift()).filter((it) => it !== undefined)).toEqual(
              list.slice(0, times),
            );
            list = list.slice(times);
          } else {
            for (let n = 0; n < times; n++) fifo.push(next + n);
            list.push(...Array.from({ length: times }, (_, n) => next + n));
            next += times;
          }
          expect(fifo.length).toBe(list.length);
          expect([fifo.first, fifo.at(1), fifo.at(list.length - 1)]).toEqual([list[0], list[1], list.at(-1)]);
          expect(fifo.from(3)).toEqual(list.slice(3));
        }
      }),
    );
  });

  it("releases a shifted item while other items remain", async () => {
    const fifo = new Fifo<object>();
    const left = new WeakRef({});
    fifo.push(left.deref() as object);
    for (let n = 0; n < 10; n++) fifo.push({ n });
    fifo.shift();
    expect(await countReachable([left])).toBe(0);
    expect(fifo.length).toBe(10);
  });
});
