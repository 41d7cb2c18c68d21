import { expect, test } from "vitest";
import type { TaskContext } from "../drivers/driver.ts";
import * as happen from "./events.ts";
import { Prestart, PrestartError, type PrestartStep, type RunningTask } from "./prestart.ts";

const request = {
  recovered: false,
  signal: new AbortController().signal,
  note: () => undefined,
  task: {} as RunningTask,
};
const context = {} as TaskContext;
const gives = (name: string, env: Record<string, string>): PrestartStep => ({ name, run: async () => ({ env }) });

test("prestart: the steps' results are merged in order, and the steps run again at each start", async () => {
  let starts = 0;
  const counts: PrestartStep = { name: "counts", run: async () => ({ env: { STARTS: String(++starts) } }) };
  const prestart = new Prestart([gives("a", { A: "1", B: "1" }), gives("b", { B: "2" }), counts]);
  await prestart.run(() => context, request);
  await prestart.run(() => context, request);
  expect(prestart.additions).toEqual({
    env: { A: "1", B: "2", STARTS: "2" },
    templateEnv: {},
    mounts: [],
    network: undefined,
    secrets: {},
  });
});

test("prestart: a failing step is named in the event, and later steps do not run", async () => {
  const fails: PrestartStep = { name: "disk", run: () => Promise.reject(new Error("is full")) };
  const prestart = new Prestart([fails, gives("b", { B: "2" })]);
  const error = await prestart.run(() => context, request).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(PrestartError);
  expect((error as PrestartError).event(1)).toMatchObject({
    Type: "Task hook failed",
    DisplayMessage: "disk: is full",
  });
  expect(prestart.additions.env).toEqual({});
});

test("prestart: a step's own recoverable error is passed on unchanged", async () => {
  const mine = new PrestartError(happen.setupFailure("not yet"), true);
  const prestart = new Prestart([{ name: "a", run: () => Promise.reject(mine) }]);
  await expect(prestart.run(() => context, request)).rejects.toBe(mine);
});
