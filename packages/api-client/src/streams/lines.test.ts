import { expect, test } from "vitest";
import { splitLines } from "./lines.ts";

test("a line that never ends comes in parts", async () => {
  const megabyte = new Uint8Array(1024 * 1024);
  async function* endless() {
    yield Buffer.from("one\n");
    for (;;) yield megabyte;
  }
  const lines = splitLines(endless());
  const next = async () => (await lines.next()).value?.map(({ length }) => length);
  expect([await next(), await next(), await next()]).toEqual([[3], [17 * megabyte.length], [17 * megabyte.length]]);
});
