import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { type Line, splitLines } from "./lines.ts";

test("a line that never ends comes in parts", async () => {
  const megabyte = new Uint8Array(1024 * 1024);
  async function* endless() {
    yield Buffer.from("one\n");
    for (;;) yield megabyte;
  }
  const lines = splitLines(endless());
  const next = async () => (await lines.next()).value?.map(({ bytes }) => bytes.length);
  expect([await next(), await next(), await next()]).toEqual([[3], [17 * megabyte.length], [17 * megabyte.length]]);
});

test("an unfinished line comes whole each time, without half a character, and only if asked for", async () => {
  const bytes = Buffer.from("one\ngrüße\nlast");
  const read = async (partial: boolean) => {
    const chunks = Readable.from([bytes.subarray(0, 7), bytes.subarray(7, 8), bytes.subarray(8)]);
    const lines: Line[][] = await Readable.from(splitLines(chunks, partial)).toArray();
    return lines.flat().map(({ text, isPartial }) => (isPartial ? `${text}…` : text));
  };
  expect(await read(true)).toEqual(["one", "gr…", "grü…", "grüße", "last…", "last"]);
  expect(await read(false)).toEqual(["one", "grüße", "last"]);
});
