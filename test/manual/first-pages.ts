// Follows the README and the first page, which end in a vitest test in the reader's own project.
import { cpSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { onTerminal } from "../support/pseudo-terminal.ts";
import { ROOT, Terminal } from "./terminal.ts";

/** A project that has the package, vitest and TypeScript. */
export async function openProject(env: NodeJS.ProcessEnv = {}): Promise<Terminal> {
  const terminal = await Terminal.open({ NO_COLOR: "1", npm_config_offline: "true", ...env });
  const modules = join(terminal.cwd, "node_modules");
  // Behind a link, `steppe/vitest` would not find the project's vitest.
  const [installed, copy] = [join(modules, "steppe"), join(modules, "copy")];
  cpSync(realpathSync(installed), copy, { recursive: true, dereference: true });
  rmSync(installed, { recursive: true });
  renameSync(copy, installed);
  mkdirSync(join(modules, "@types"));
  for (const name of ["vitest", "typescript", "@types/node", ".bin/vitest", ".bin/tsc"])
    symlinkSync(join(ROOT, "node_modules", name), join(modules, name));
  terminal.save("package.json", "{}");
  return terminal;
}

/** Unlike a reader, a test has no terminal, and is fast enough to have to wait for the tasks. */
export function asReader(command: string): string {
  // A process that stalls is also left out of a trace.
  if (/steppe trace/.test(command))
    return `until out=$(${command}); case $out in *"waiting for its"*) false;; *register*forward*register*commit*plan*task*health*) ;; *) false;; esac; do sleep 0.1; done; echo "$out"`;
  if (/job logs/.test(command))
    return `until out=$(${command} 2>&1); [ "$(echo "$out" | grep -c 'hello from')" = 3 ]; do sleep 0.1; done; echo "$out" | sort -k5`;
  return /cluster (partition|cut|heal)/.test(command) ? onTerminal(`${command} 2>stderr.log`) : command;
}
