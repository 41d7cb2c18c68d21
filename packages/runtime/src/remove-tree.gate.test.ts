import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { removeTree } from "./remove-tree.ts";

test("swapping a directory for a symlink during its removal leaves the link's target intact", async () => {
  const dir = mkdtempSync(join(tmpdir(), "steppe-remove-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [swapped, host] = [join(dir, "tree/swapped"), join(dir, "host")];
  const count = 300;
  for (const folder of [swapped, host]) {
    mkdirSync(folder, { recursive: true });
    for (let n = 0; n < count; n += 1) writeFileSync(join(folder, String(n)), "");
  }
  writeFileSync(Buffer.concat([Buffer.from(join(dir, "tree/not UTF-8 ")), Buffer.of(0xff)]), "");

  const removal = removeTree(join(dir, "tree"));
  while (readdirSync(swapped).length === count) await setImmediate();
  renameSync(swapped, join(dir, "tree/moved"));
  symlinkSync(host, swapped);
  await removal;

  expect([existsSync(join(dir, "tree")), readdirSync(host).length]).toEqual([false, count]);
});
