import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { identify, isRunning } from "./identity.ts";

test.runIf(existsSync("/proc/self/stat"))(
  "a stored identity is the boot ID and the start ticks, as in releases",
  () => {
    const { pid } = process;
    const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
    const ticks = Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ")[19]);

    expect(identify(pid)).toEqual({ pid, start: `${boot} ${ticks}` });
    expect(isRunning({ pid, start: `${boot} ${ticks}` })).toBe(true);
    expect(isRunning({ pid, start: `${boot} ${ticks - 1}` })).toBe(false);
    expect(isRunning({ pid, start: `earlier ${ticks}` })).toBe(false);
  },
);
