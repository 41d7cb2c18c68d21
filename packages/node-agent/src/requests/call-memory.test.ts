import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SteppeError, silentLogger } from "@steppe/model";
import { NodeCall } from "@steppe/proto";
import { expect, onTestFinished, test } from "vitest";
import { ANSWER_BYTES_MAX, CALLS_MAX, CallMemory } from "./call-memory.ts";
import type { CallContext, RequestHandler } from "./request-server.ts";

const UNKNOWN = { code: "outcome-unknown" };

/** A node whose calls are answered by `work`, which gets the number of calls run so far. */
function node(work: (runs: number) => Promise<string> | string = String) {
  const folder = mkdtempSync(join(tmpdir(), "steppe-calls-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  let runs = 0;
  const handler: RequestHandler = async function* () {
    yield Buffer.from(await work(++runs));
  };
  let memory = new CallMemory(folder, handler, silentLogger);
  const send = async (ID: string, Method = "alloc.signal", Arguments = "") => {
    let text = "";
    for await (const chunk of memory.answer(NodeCall.create({ ID, Method, Arguments }), {} as CallContext))
      text += chunk;
    return text;
  };
  const restart = () => {
    memory = new CallMemory(folder, handler, silentLogger);
  };
  return { folder, send, restart, runs: () => runs };
}

test("a repeat gets the first answer, while the call runs and afterwards", async () => {
  const done = Promise.withResolvers<string>();
  const { send, runs } = node(() => done.promise);
  const early = [send("a"), send("a")];
  done.resolve("first");
  expect([...(await Promise.all(early)), await send("a"), runs()]).toEqual(["first", "first", "first", 1]);
});

test("a repeat gets the first refusal", async () => {
  const { send } = node((runs) => Promise.reject(new SteppeError("refused", `run ${runs}`)));
  for (let n = 0; n < 2; n++) await expect(send("a")).rejects.toThrow("run 1");
});

test("reads, calls without an ID, and other calls with the same ID all run", async () => {
  const { send, runs } = node();
  for (let n = 0; n < 2; n++) await Promise.all([send("a", "fs.ls"), send(""), send("a", "alloc.signal", `${n}`)]);
  expect(runs()).toBe(6);
});

test("an exec is not started again", async () => {
  const { send, runs } = node();
  await send("a", "alloc.exec");
  await expect(send("a", "alloc.exec")).rejects.toThrow("is not started again");
  expect(runs()).toBe(1);
});

test("the agent's next process does not run a call again, and runs one that had not arrived", async () => {
  const { send, restart } = node();
  await send("a");
  restart();
  await expect(send("a")).rejects.toMatchObject(UNKNOWN);
  expect(await send("b")).toBe("2");
});

test("calls run once even if they cannot be recorded on disk", async () => {
  const { folder, send } = node();
  rmSync(folder, { recursive: true });
  expect([await send("a"), await send("a")]).toEqual(["1", "1"]);
});

test("only the newest calls are remembered, in memory and on disk", async () => {
  const { folder, send, restart } = node();
  const count = 2 * CALLS_MAX + 1;
  for (let n = 1; n <= count; n++) await send(`${n}`);
  expect(readFileSync(join(folder, "recent-calls"), "utf8").split("\n")).toHaveLength(CALLS_MAX + 1);
  expect([await send(`${CALLS_MAX + 2}`), await send("1")]).toEqual([`${CALLS_MAX + 2}`, `${count + 1}`]);
  restart();
  await expect(send(`${CALLS_MAX + 3}`)).rejects.toMatchObject(UNKNOWN);
});

test("a call whose answer was dropped for its size does not run again", async () => {
  const { send, runs } = node(() => "x".repeat(ANSWER_BYTES_MAX));
  await send("a");
  await send("b");
  await expect(send("a")).rejects.toMatchObject(UNKNOWN);
  expect(runs()).toBe(2);
});
