import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, test, vi } from "vitest";
import { readVariable } from "./read-variable.ts";

test.each([
  ["keeps a leading byte order mark", [0xef, 0xbb, 0xbf, 0x61, 0x0a], "\uFEFFa\n"],
  ["replaces bytes that are not UTF-8", [0x61, 0xff, 0x62], "a\uFFFDb"],
])("var put: an item from a file or standard input %s", async (_name, bytes, value) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-var-"));
  const file = join(folder.path, "item");
  writeFileSync(file, Buffer.from(bytes));
  using stdin = vi.spyOn(process, "stdin", "get");
  stdin.mockReturnValue(Readable.from(bytes.map((byte) => Buffer.of(byte))) as typeof process.stdin);

  const { Items } = await readVariable(["app", `file=@${file}`, "piped=-"], "");

  expect(Items).toEqual({ file: value, piped: value });
});
