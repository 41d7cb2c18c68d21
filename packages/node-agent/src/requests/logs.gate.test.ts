// Needs root, to make a device.
import { execFileSync } from "node:child_process";
import { linkSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createClock } from "@steppe/runtime";
import { expect, test } from "vitest";
import { streamLogs } from "./logs.ts";

test("logs: a device, a FIFO or a link with a log file's name is skipped", async ({ signal }) => {
  using root = mkdtempDisposableSync(join(tmpdir(), "steppe-alloc-"));
  const [logsDir, token] = [join(root.path, "alloc/logs"), join(root.path, "token")];
  const path = (n: number) => join(logsDir, `t.stdout.${n}`);
  mkdirSync(logsDir, { recursive: true });
  writeFileSync(token, "secret", { mode: 0o600 });
  writeFileSync(join(root.path, "alloc/text"), "0123456789");
  linkSync(token, path(0));
  symlinkSync("../text", path(1));
  execFileSync("mkfifo", [path(2)]);
  // /dev/zero.
  execFileSync("mknod", [path(3), "c", "1", "5"]);
  writeFileSync(path(4), "own");
  const source = { logsDir, task: "t", stream: "stdout", ended: () => true } as const;
  const from = (offset: number) =>
    streamLogs(source, { offset, fromEnd: false, follow: false, plain: true }, createClock(), signal);

  for await (const chunk of from(0)) expect(["", "own"]).toContain(String(chunk));
  expect(await text(from(1))).toBe("wn");
});
