// A process that copies its input into rotating files, by the rules of log-files.ts, and outlives the agent.
//
// It is a shell around dd, because a Node process for each task would cost fifty times the memory. With `bs=`, dd
// writes each read at once and never reads ahead, so it delays nothing and can stop at any byte. Only POSIX options
// are used: the script has to run on GNU, busybox and macOS.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { uptime } from "node:os";
import { join, resolve } from "node:path";
import { readIfThere } from "../../read-if-there.ts";
import type { HandleState } from "../driver.ts";
import { recordGroupScript } from "../group-record.ts";
import { identityOf, isOurs, isRunning, signalGroup } from "../process-table.ts";
import { LogAppender, type LogFiles } from "./log-files.ts";

// The script runs in the log directory, with the newest file open as descriptor 3.
//
// - dd counts reads, however short. The block size shrinks with the space left in the file, so that one dd serves
//   hundreds of reads and still cannot exceed the limit.
// - Without `conv=notrunc`, uutils' dd truncates its output at its own offset, which is 0 until it has appended a byte.
// - Near the limit, each read goes to a temporary file and is split at its first newline. The shell's `read` could not
//   do that: it drops NUL bytes, and buffers a line until it is complete.
// - A new file gets its first bytes in the writer's own directory and is then moved into place. That keeps the old file
//   until there is more output, and never follows a symlink that a task has planted.
// - Output that cannot be written (a full disk) is dropped, so that the task does not hang.
// - A writer that is killed loses the block that it is copying. Until the agent replaces it, a full pipe blocks the task.
export const LOG_WRITER_SCRIPT = `own=$1 name=$2 n=$3 files=$4 limit=$5 line=$6 has_last_line=$7
${recordGroupScript("$own/")}
set -f
copy() {
  report=$(exec dd bs="$1" count="$2" conv=notrunc 2>&1 >&3)
  status=$?
  case $report in "0+0 records in"*) true >"$own/done"; exit 0 ;; esac
  return $status
}
drop() { copy 65536 16 3>/dev/null || sleep 1; }
while :; do
  set -- $(ls -dln "./$name.$n")
  case $has_last_line$1 in false-*) room=$((limit - $5)) ;; *) room=0 ;; esac
  if [ "$room" -gt "$line" ]; then
    room=$((room - line))
    block=$((room >= 4194304 ? 16384 : room >= 256 ? room / 256 : 1))
    copy "$block" $((room / block)) || drop
    continue
  fi
  next=$own/next/$name.$((n + 1))
  true >"$next" || { drop; continue; }
  if [ "$room" -gt 0 ]; then
    true >"$own/read" && copy "$room" 1 3>>"$own/read" || { drop; continue; }
    head -n 1 <"$own/read" >&3
    read -r _ <"$own/read" || continue
    tail -n +2 <"$own/read" >"$next"
  fi
  exec 3>>"$next"
  [ -s "$next" ] || copy 1 1
  has_last_line=false
  n=$((n + 1))
  rm -f "./$name.$((n - files))"
  mv -f "$next" . || drop
done`;

/** The environment for system tools. The script parses dd's report, so the locale must be fixed. */
export const TOOL_ENV = { PATH: `/usr/bin:/bin:${process.env.PATH || "/sbin"}`, LC_ALL: "C" } as const;

/** Controls a log writer process. All state is kept in `dir`, where a restarted agent finds it. */
export class LogWriter {
  readonly dir: string;

  constructor(dir: string) {
    this.dir = resolve(dir);
  }

  /** Kills any previous writer process first. The caller closes its own copy of `input`. */
  async start(input: number | Socket, files: LogFiles): Promise<void> {
    this.#kill();
    mkdirSync(join(this.dir, "next"), { recursive: true, mode: 0o700 });
    const newest = new LogAppender(files);
    try {
      const { name, filesMax, fileBytesMax, lineBytesMax = 0 } = files;
      const args = [this.dir, name, newest.number, filesMax, fileBytesMax, lineBytesMax, newest.hasLastLine].map(
        String,
      );
      // The writer gets its own session, so that signals for the task or the agent do not reach it.
      const child = spawn("/bin/sh", ["-c", LOG_WRITER_SCRIPT, "steppe-log", ...args], {
        cwd: newest.dir.handle,
        env: TOOL_ENV,
        detached: true,
        stdio: [input, "ignore", "ignore", newest.fd],
      });
      await once(child, "spawn");
      child.unref();
      this.#record(child.pid as number);
    } finally {
      newest.close();
    }
  }

  /** The time at which the writer reached the end of its input with everything written; undefined until then. */
  get finishedAtMs(): number | undefined {
    return statSync(join(this.dir, "done"), { throwIfNoEntry: false })?.mtimeMs;
  }

  get isWriting(): boolean {
    const identity = this.#identity();
    return identity !== undefined && isRunning(identity);
  }

  remove(): void {
    this.#kill();
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 2 });
  }

  #kill(): void {
    const identity = this.#identity();
    if (identity !== undefined && isOurs(identity)) signalGroup(Number(identity.pid), "SIGKILL");
  }

  #record(pid: number): void {
    const { startTicks, bootId } = identityOf(pid);
    try {
      writeFileSync(join(this.dir, "pid"), [pid, startTicks, bootId, Date.now()].join(" "));
    } catch (error) {
      // Without the record, a second writer would be started on the same input.
      signalGroup(pid, "SIGKILL");
      throw error;
    }
  }

  /** Undefined if the writer never started, or has finished. */
  #identity(): HandleState | undefined {
    const [pid = "", startTicks = "", bootId = "", startedAtMs] = (readIfThere(join(this.dir, "pid")) ?? "").split(" ");
    if (startedAtMs === undefined || this.finishedAtMs !== undefined) return undefined;
    // Without a boot ID, only the start time shows that the PID dates from before a reboot.
    if (bootId === "" && Number(startedAtMs) < Date.now() - uptime() * 1000) return undefined;
    return { pid, startTicks, bootId, record: join(this.dir, pid) };
  }
}
