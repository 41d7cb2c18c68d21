// Runs a command on a pseudoterminal, using script(1) (from bsdutils on every Debian, util-linux elsewhere, BSD on
// macOS). Node has no pseudoterminals, and a native module would have to be compiled on each node.
//
// Before the command starts, a prelude writes the terminal's path to descriptor 3, so that the agent can resize the
// terminal; the kernel then notifies the command. `stty sane` enables echo, which script leaves off when its own stdin
// is not a terminal.
//
// Python, which has them, is missing from many machines and slim images.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import type { Readable } from "node:stream";
import { shellQuote } from "@steppe/model/text";
import { checkSpawn } from "@steppe/runtime/spawn";
import { DriverError } from "./driver.ts";
import { resizeInTurn } from "./resize-in-turn.ts";

const IS_BSD = process.platform === "darwin";
/** The terminal is 24 by 80 until the first resize, which waits for the terminal's path. */
const PRELUDE = "stty sane rows 24 cols 80; tty >&3; exec 3>&-";
/** The kernel keeps sizes in 16 bits. */
const SIZE_MAX = 65_535;

interface Script {
  readonly path: string;
  readonly isBsd: boolean;
}

export interface Terminal {
  readonly child: ChildProcessWithoutNullStreams;
  readonly resize: (rows: number, columns: number) => void;
}

/** Throws `DriverError` if script(1) is not installed. */
export function startOnTerminal(
  command: string,
  args: readonly string[],
  options: { readonly cwd: string; readonly env: Readonly<Record<string, string>>; readonly detached: true },
  script: Script = { path: "/usr/bin/script", isBsd: IS_BSD },
): Terminal {
  if (!existsSync(script.path))
    throw new DriverError(`cannot allocate a pseudo-terminal: ${script.path} is not installed on this node`, false);
  const line = [command, ...args].map(shellQuote).join(" ");
  const env = { TERM: "xterm", ...options.env, SHELL: "/bin/sh" };
  const [program, ...words] = scriptCommand(`${PRELUDE}; exec ${line}`, script);
  const child = checkSpawn(
    spawn(program, words, {
      cwd: options.cwd,
      env,
      detached: options.detached,
      stdio: ["pipe", "pipe", "pipe", "pipe"],
    }),
  ) as ChildProcessWithoutNullStreams;
  const name = nameOf(child.stdio[3] as Readable);
  const resize = resizeInTurn(async (rows, columns) => await setSize(await name, rows, columns));
  return {
    child,
    resize: (rows, columns) => {
      if ([rows, columns].every((it) => Number.isInteger(it) && it > 0 && it <= SIZE_MAX)) resize(rows, columns);
    },
  };
}

function scriptCommand(line: string, { path, isBsd }: Script): [program: string, ...args: string[]] {
  if (!isBsd) return [path, "-q", "-e", "-f", "-c", line, "/dev/null"];
  // BSD's script refuses a socket as its input, and Node's "pipes" are sockets. `cat | script` would wait for cat,
  // and so might a script that had cat as its child.
  const throughPipe = 'exec < <(exec /bin/cat 2>/dev/null 3>&-); "$@"; exit';
  // With a socket as its input, bash takes itself for a remote shell and would read ~/.bashrc.
  return ["/bin/bash", "--norc", "-c", throughPipe, "bash", path, "-q", "/dev/null", "/bin/sh", "-c", line];
}

/** Reads the terminal's path, such as `/dev/pts/7`. Undefined if the process exited before writing it. */
function nameOf(stream: Readable): Promise<string | undefined> {
  let text = "";
  return new Promise((resolve) => {
    stream.on("data", (data: Buffer) => {
      text += data.toString("utf8");
      const path = /^(\/dev\/\S+)\n/.exec(text)?.[1];
      if (path !== undefined) resolve(path);
    });
    stream.once("close", () => resolve(undefined));
  });
}

async function setSize(path: string | undefined, rows: number, columns: number): Promise<void> {
  if (path === undefined) return;
  const args = [IS_BSD ? "-f" : "-F", path, "rows", String(rows), "cols", String(columns)];
  await once(checkSpawn(spawn("stty", args, { stdio: "ignore" })), "exit");
}
