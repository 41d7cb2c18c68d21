import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { Client } from "../public.ts";
import { type Answer, fakeAgent, refuse } from "../testing/fake-agent.ts";
import { Merge } from "./merge.ts";

const frame = (file: number, Offset: number, text: string): string =>
  JSON.stringify({ Offset, Data: btoa(text), File: `alloc/logs/{task}.stdout.${file}` });
const ends =
  (...parts: string[]): Answer =>
  (response) =>
    response.end(parts.join(""));
const breaks =
  (...parts: string[]): Answer =>
  (response) =>
    response.write(parts.join(""), () => response.destroy());

async function linesOf(region: string, ...answers: Answer[]): Promise<string[]> {
  const { address } = await fakeAgent(region, ...answers);
  return await Readable.from(new Client({ address, env: {} }).logs("a", "{task}")).toArray();
}

test.for([
  ["Steppe, where its data begins", "us", [0, 2, 0]],
  ["Nomad, where its data ends", "", [3, 6, 2]],
] as const)("a log resumes within a line, by a frame's offset as in %s", async ([, region, [a, b, c]]) => {
  const rest = ends(frame(0, b, "2x\n3"), "{}", frame(1, c, "y\n"));
  expect(await linesOf(region, breaks(frame(0, a, "1\n2"), '{"Da'), rest)).toEqual(["1", "2x", "3y"]);
});

test("a log that resumes too late looks further back", async () => {
  const whole = ends(frame(0, 0, "1\n2\n"), frame(1, 0, "3\n"));
  expect(await linesOf("us", breaks(frame(0, 0, "1\n")), ends(frame(1, 0, "3\n")), whole)).toEqual(["1", "2", "3"]);
});

test.for<[string, Answer[], string]>([
  ["a login page", [ends("<html>Log in")], "<html>Log in"],
  ["an end that the next request does not confirm", [ends(frame(0, 0, "1\n")), refuse(404, "no node")], "no node"],
  ["a file that was deleted unread", [ends(frame(0, 0, "1\n"), frame(2, 0, "3\n"))], "rotation"],
])("a log does not seem complete after %s", async ([, answers, message]) => {
  await expect(linesOf("us", ...answers)).rejects.toThrow(message);
});

test("merged tasks wait for a slow consumer, and end when it leaves", async () => {
  const merge = new Merge<number>();
  let emitted = 0;
  const endless = async (): Promise<void> => {
    for (;;) await merge.emit([++emitted]);
  };
  for (let n = 0; n < 3; n++) merge.run(endless);
  for await (const item of merge.items(undefined)) {
    await new Promise(setImmediate);
    expect(emitted).toBeLessThanOrEqual(item + 3);
    if (item === 20) break;
  }
  expect(merge.signal.aborted).toBe(true);
});
