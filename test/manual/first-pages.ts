// Follows the README and the first page, which end in a vitest test in the reader's own project.
import { cpSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { onTerminal } from "../support/pseudo-terminal.ts";
import { play, stepsOf } from "./page.ts";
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

/** Follows getting-started.md while the README's cluster is up, so that the two pages need only one. */
export async function followFirstPages(terminal: Terminal, readmePage: string, gettingStarted: string): Promise<void> {
  const reader = sharingCluster(terminal);
  const readme = stepsOf(readmePage);
  const down = readme.findIndex((it) => it.kind === "command" && it.command.endsWith("cluster down"));
  // The package has the same `bin` and `examples` as a checkout.
  const typed = (command: string) => asReader(command.replace(/\b(bin|examples)\//, "node_modules/steppe/$&"));

  await play(readme.slice(0, down), reader, { typed, mask: maskWaterfall });
  await play(stepsOf(gettingStarted), reader, { typed: asReader });
  await play(readme.slice(down), reader, { typed });
}

/** Both pages start the same cluster, send it the same job, and stop it. Each of these runs once, and prints for both. */
function sharingCluster(terminal: Terminal): Parameters<typeof play>[1] {
  const printed = new Map<string, string>();
  return {
    save: (...args) => terminal.save(...args),
    logs: () => terminal.logs(),
    async run(command) {
      const shared = /(cluster (up|down)|curl -s -X PUT).*/.exec(command)?.[0];
      if (shared === undefined) return await terminal.run(command);
      const output = printed.get(shared) ?? (await terminal.run(command));
      printed.set(shared, output);
      return output;
    },
  };
}

/**
 * Hides a waterfall's times, which of eu's servers took the write, a first attempt that the new region's own writes
 * overtook, and whether the wait for health has ended.
 */
function maskWaterfall(output: string): string {
  return output
    .replace(/^ +commit RegisterJob .*\n +└ failed: stale-read\n/m, "")
    .replace(/^ +wait for a worker .*\n/m, "")
    .replace(/, (took \S+|still waiting)$/m, ", took <duration>")
    .replace(/ [\d.]+m?s +█+$/gm, " <duration> <bar>")
    .replace(/\beu-server-\d/g, "eu-server");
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
