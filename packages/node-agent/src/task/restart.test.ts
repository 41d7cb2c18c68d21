import { TaskLifecycle } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { decideRestart, type RestartRules, restartRules, type TaskEnd } from "./restart.ts";

const rules: RestartRules = { attempts: 2, intervalNs: 60e9, delayNs: 10e9, mode: "fail", onSuccess: true };
const fresh = { count: 0, intervalStartNs: 0 };
const failed: TaskEnd = { kind: "exit", successful: false };
const succeeded: TaskEnd = { kind: "exit", successful: true };

describe("restart decision", () => {
  test.each([
    ["a failure restarts while attempts remain", rules, fresh, failed, "restart", "Restart within policy"],
    ["a service task that succeeds restarts", rules, fresh, succeeded, "restart", "Restart within policy"],
    [
      "a batch task that succeeds completes",
      { ...rules, onSuccess: false },
      fresh,
      succeeded,
      "complete",
      "Restart unnecessary as task terminated successfully",
    ],
    [
      "mode fail fails once the attempts are used up",
      rules,
      { count: 2, intervalStartNs: 0 },
      failed,
      "fail",
      'Exceeded allowed attempts 2 in interval 1m0s and mode is "fail"',
    ],
    [
      "mode delay restarts once the attempts are used up",
      { ...rules, mode: "delay" as const },
      { count: 2, intervalStartNs: 0 },
      failed,
      "restart",
      "Exceeded allowed attempts, applying a delay",
    ],
    [
      "with zero attempts, a failure is final",
      { ...rules, attempts: 0 },
      fresh,
      failed,
      "fail",
      "Policy allows no restarts",
    ],
    [
      "with zero attempts, a service task that succeeds fails",
      { ...rules, attempts: 0 },
      fresh,
      succeeded,
      "fail",
      "Policy allows no restarts",
    ],
    [
      "with zero attempts, a batch task that succeeds completes",
      { ...rules, attempts: 0, onSuccess: false },
      fresh,
      succeeded,
      "complete",
      "Policy allows no restarts",
    ],
    [
      "a recoverable start error restarts",
      rules,
      fresh,
      { kind: "start-error", recoverable: true } as const,
      "restart",
      "Restart within policy",
    ],
    [
      "an unrecoverable start error fails",
      rules,
      fresh,
      { kind: "start-error", recoverable: false } as const,
      "fail",
      "Error was unrecoverable",
    ],
  ])("%s", (_name, given, history, end, kind, reason) => {
    expect(decideRestart(given, history, end, 1e9, 0).decision).toMatchObject({ kind, reason });
  });

  test("the delay has up to 25% of jitter", () => {
    expect(decideRestart(rules, fresh, failed, 0, 0).decision).toMatchObject({ delayMs: 10_000 });
    expect(decideRestart(rules, fresh, failed, 0, 0.8).decision).toMatchObject({ delayMs: 12_000 });
  });

  test("mode delay: waits for the rest of the interval", () => {
    const { decision } = decideRestart(
      { ...rules, mode: "delay" },
      { count: 2, intervalStartNs: 0 },
      failed,
      20e9,
      0.5,
    );
    expect(decision).toMatchObject({ kind: "restart", delayMs: 40_000 });
  });

  test("a new interval resets the count of attempts", () => {
    const { decision, history } = decideRestart(rules, { count: 2, intervalStartNs: 0 }, failed, 61e9, 0);
    expect(decision.kind).toBe("restart");
    expect(history).toEqual({ count: 1, intervalStartNs: 61e9 });
  });
});

describe("restart rules", () => {
  test("the task's values override the group's, which override the job type's defaults", () => {
    const result = restartRules("batch", { Attempts: 7, Delay: 1e9 }, { Delay: 2e9 }, undefined);
    expect(result).toEqual({ attempts: 7, intervalNs: 24 * 3600e9, delayNs: 2e9, mode: "fail", onSuccess: false });
  });

  test.each([
    ["service", "", false, true],
    ["batch", "", false, false],
    ["service", "prestart", false, false],
    ["batch", "prestart", true, true],
    ["service", "poststart", false, false],
    ["service", "poststop", false, false],
  ])("%s task with hook %j, sidecar %s: restarts on success is %s", (type, Hook, Sidecar, expected) => {
    const lifecycle = Hook === "" ? undefined : TaskLifecycle.create({ Hook, Sidecar });
    expect(restartRules(type, undefined, undefined, lifecycle).onSuccess).toBe(expected);
  });
});
