import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createFiles } from "@steppe/runtime";
import { expect, test } from "vitest";
import { replaceFile } from "./durable-files.ts";

test("overlapping replacements of a file all succeed, and the last one wins", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "steppe-replace-"));
  const path = join(folder.path, "status");
  const texts = ["waiting for the other servers", "rebuilding", "following"];
  await Promise.all(texts.map((text) => replaceFile(createFiles(), path, Buffer.from(text))));
  expect(await readFile(path, "utf8")).toBe("following");
});

test("a replacement that fails does not fail the next", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "steppe-replace-"));
  const [files, path] = [createFiles(), join(folder.path, "later/status")];
  await expect(replaceFile(files, path, Buffer.from("first"))).rejects.toThrow("no such file");
  await files.makeFolder(join(folder.path, "later"));
  await replaceFile(files, path, Buffer.from("second"));
  expect(await readFile(path, "utf8")).toBe("second");
});
