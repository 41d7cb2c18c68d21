import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startOnTerminal } from "./terminal.ts";

/** Emulates BSD's script(1) with util-linux's: it takes BSD's arguments, and rejects a socket as stdin. */
const BSD_SCRIPT = `#!/bin/sh
[ "$1 $2 $3 $4" = "-q /dev/null /bin/sh -c" ] || { echo "usage: script [-q] [file [command ...]]"; exit 1; }
[ ! -S /dev/stdin ] || { echo "script: tcgetattr/ioctl: Operation not supported on socket"; exit 1; }
exec /usr/bin/script -qefc "$5" /dev/null`;

test("with BSD's script(1), a command reads its terminal input, and exits while stdin is open", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-terminal-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const path = join(cwd, "script");
  writeFileSync(path, BSD_SCRIPT, { mode: 0o755 });
  const options = { cwd, env: { PATH: "/usr/bin:/bin" }, detached: true } as const;
  const script = 'read word; [ -t 0 ] && echo "got $word"; exit 7';
  const { child } = startOnTerminal("sh", ["-c", script], options, { path, isBsd: true });
  child.stdin.write("this\n");
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "close")]);
  expect([output, code]).toEqual([expect.stringContaining("got this\r\n"), 7]);
});
