import { describe, expect, test } from "vitest";
import { PlanLock } from "./plan-lock.ts";

/** Requests the lock once per entry of `kinds`. `begun` lists the granted requests, and `end(n)` releases one. */
function take(kinds: readonly ("alone" | "beside")[]) {
  const turns = new PlanLock();
  const begun: number[] = [];
  const ends: (() => void)[] = [];
  for (const [n, kind] of kinds.entries()) {
    const { promise, resolve } = Promise.withResolvers<void>();
    ends.push(resolve);
    void turns.take(kind === "alone", () => {
      begun.push(n);
      return promise;
    });
  }
  const end = async (n: number) => {
    ends[n]?.();
    for (let turn = 0; turn < 5; turn++) await Promise.resolve();
  };
  return { begun, end };
}

describe("plan lock", () => {
  test("shared holders run concurrently", () => {
    expect(take(["beside", "beside", "beside"]).begun).toEqual([0, 1, 2]);
  });

  test("an exclusive request waits for earlier holders, and later requests wait for it", async () => {
    const { begun, end } = take(["beside", "beside", "alone", "beside", "beside"]);
    await end(1);
    expect(begun).toEqual([0, 1]);
    await end(0);
    expect(begun).toEqual([0, 1, 2]);
    await end(2);
    expect(begun).toEqual([0, 1, 2, 3, 4]);
  });

  test("exclusive holders run one at a time", async () => {
    const { begun, end } = take(["alone", "alone", "alone"]);
    expect(begun).toEqual([0]);
    await end(0);
    await end(1);
    expect(begun).toEqual([0, 1, 2]);
  });

  test("the lock is released when the work fails", async () => {
    const turns = new PlanLock();
    await expect(turns.take(true, () => Promise.reject(new Error("no")))).rejects.toThrow("no");
    expect(await turns.take(true, async () => "next")).toBe("next");
  });
});
