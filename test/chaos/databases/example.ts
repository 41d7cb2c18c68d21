// `steppe chaos` on the examples of real systems.
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ChaosResult, Violation } from "@steppe/chaos";
import type { Operation } from "@steppe/checkers";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { expect, onTestFinished } from "vitest";
import { steppeIn } from "../../support/chaos-command.ts";

export const EXAMPLES = join(import.meta.dirname, "../../../examples");

type Recorded = Operation<{
  readonly op: string;
  readonly value?: string;
  readonly instance: string;
  readonly final?: true;
}>;

export interface Run {
  readonly result: ChaosResult;
  readonly history: readonly Recorded[];
  readonly page: string;
}

/** Creates a temporary directory. If the test fails, the directory is kept with its report. */
export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "steppe-systems-"));
  onTestFinished(({ task }) => {
    if (task.result?.state === "fail") console.error(`The report is in ${folder}/out`);
    else removeTreeSync(folder);
  });
  return folder;
}

/** Runs `steppe chaos` with `-json`, and requires the exit code. */
export async function chaos<Result>(code: number, args: readonly string[], cwd = newFolder()): Promise<Result> {
  const ended = await steppeIn(cwd, ["chaos", ...args, "-json", "-report", "out"]);
  expect(ended.code, ended.stderr).toBe(code);
  return JSON.parse(ended.stdout);
}

export async function run(code: number, ...args: string[]): Promise<Run> {
  const cwd = newFolder();
  const result = await chaos<ChaosResult>(code, ["run", ...args], cwd);
  expect(existsSync(join(cwd, "cluster")), "the run removes the cluster that it started").toBe(false);
  const lines = readFileSync(join(cwd, "out/history.jsonl"), "utf8").trim().split("\n");
  const page = readFileSync(join(cwd, "out/index.html"), "utf8");
  return { result, page, history: lines.map((line) => JSON.parse(line)).filter((it) => "call" in it) };
}

/** The one violation of each violated expectation, by the name of its workload. */
export function violationsOf({ expectations }: ChaosResult): Record<string, Violation> {
  const violated = expectations.filter(({ status }) => status === "violated");
  return Object.fromEntries(violated.map(({ name, violations }) => [name.split(":", 1)[0], violations[0]]));
}

/** The writes that the instance in this region acknowledged. */
export function acknowledgedIn(region: string, { history }: Run): Recorded[] {
  return history.filter(
    ({ call, outcome }) => call.value && outcome === "ok" && call.instance.endsWith(` in ${region}`),
  );
}

/** Both the cut-off primary in eu and its successor took writes, and only eu's are gone, from every instance. */
export function expectLossInEu(done: Run, instances: number): void {
  expect(violationsOf(done.result).orders).toMatchObject({
    text: expect.stringMatching(`missing from (all ${instances}|both) final reads`),
    witness: [
      {
        client: expect.stringMatching(/^eu#/),
        text: expect.stringMatching(/^write .* was acknowledged/),
        fault: expect.stringContaining("partition eu"),
      },
      { text: expect.stringMatching(/^final read returned \d+ values, without/) },
    ],
  });
  const elsewhere = [...acknowledgedIn("us", done), ...acknowledgedIn("ap", done)].map(({ call }) => call.value);
  expect(elsewhere).not.toEqual([]);
  for (const { result } of done.history.filter(({ key, call }) => key === "orders" && call.final && call.op === "read"))
    expect(result).toEqual(expect.arrayContaining(elsewhere));
}
