// `steppe chaos run` in a folder, with its report in `out`.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "steppe/testing";
import { expect } from "vitest";
import { type Ended, steppeIn } from "../support/chaos-command.ts";

export const SMALL = ["-regions", "us,eu", "-nats-nodes", "0"];

export const chaos = (cwd: string, ...args: string[]): Promise<Ended> =>
  steppeIn(cwd, ["chaos", "run", "-report", "out", ...args]);
export const resultIn = (cwd: string): ChaosResult => JSON.parse(readFileSync(join(cwd, "out/result.json"), "utf8"));

export function expectExit({ code, stdout, stderr }: Ended, expected: number, output: string | RegExp): void {
  expect(code, `${stderr}${stdout}`).toBe(expected);
  expect(expected === 1 ? stderr : stdout).toMatch(output);
}

export function interruptedAt(line: string, cwd: string, ...args: string[]): Promise<Ended> {
  return steppeIn(cwd, ["chaos", "run", "-report", "out", "-duration", "1h", ...args], (stderr, child) => {
    if (stderr.includes(line) && !child.killed) child.kill("SIGINT");
  });
}
