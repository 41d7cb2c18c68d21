import { execFileSync } from "node:child_process";
import { closeSync, openSync, readdirSync } from "node:fs";

/** Lowers the process's `ulimit -n`, so that it can open `spare` more descriptors. Needs Linux. */
export function limitDescriptors(pid: number, spare: number): Disposable {
  const prlimit = (...args: string[]) => String(execFileSync("prlimit", [`--pid=${pid}`, ...args])).trim();
  const before = prlimit("--nofile", "--output=SOFT", "--noheadings");
  const open = new Set(readdirSync(`/proc/${pid}/fd`).map(Number));
  let limit = 0;
  for (let left = spare; left > 0; limit++) if (!open.has(limit)) left--;
  prlimit(`--nofile=${limit}:`);
  return { [Symbol.dispose]: () => void prlimit(`--nofile=${before}:`) };
}

/** Takes all descriptors of this process but `spare`. The default is enough to read a file, but not to start a child. */
export function exhaustDescriptors(spare = 3): Disposable {
  // Restoring the limit takes a child process.
  const limit = limitDescriptors(process.pid, 32);
  const taken: number[] = [];
  try {
    for (;;) taken.push(openSync("/dev/null", "r"));
  } catch {
    for (const fd of taken.splice(0, spare)) closeSync(fd);
  }
  return {
    [Symbol.dispose]: () => {
      for (const fd of taken) closeSync(fd);
      limit[Symbol.dispose]();
    },
  };
}
