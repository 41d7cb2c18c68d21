import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, test, vi } from "vitest";
import { readVariable } from "./read-variable.ts";

test("var put: an item from a file or standard input keeps a leading byte order mark", async () => {
  const [bytes, value] = [[0xef, 0xbb, 0xbf, 0x61, 0x0a], "\uFEFFa\n"];
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-var-"));
  const file = join(folder.path, "item");
  writeFileSync(file, Buffer.from(bytes));
  using stdin = vi.spyOn(process, "stdin", "get");
  stdin.mockReturnValue(Readable.from(bytes.map((byte) => Buffer.of(byte))) as typeof process.stdin);

  const { Items } = await readVariable(["app", `file=@${file}`, "piped=-"], "");

  expect(Items).toEqual({ file: value, piped: value });
});

test("var put: an item that is not UTF-8 is refused, since it would be stored with other bytes", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-var-"));
  const file = join(folder.path, "key.der");
  writeFileSync(file, Buffer.of(0x61, 0xff, 0x62));

  await expect(readVariable(["app", `key=@${file}`], "")).rejects.toThrow(`${file} is not UTF-8 text`);
});
