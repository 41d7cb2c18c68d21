import { UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";

export const WATCH_FLAGS = section("Watch options", {
  watch: flag.switch(
    "Deploy again whenever the job file or a file that it reads changes, and follow the job's logs, until Ctrl-C.",
  ),
  "watch-path": flag.texts("PATH", "Also watch this file or directory; repeatable."),
  "watch-ignore": flag.texts("GLOB", "Do not watch files and directories with this name or path; repeatable."),
  build: flag.text("COMMAND", "Run this shell command before each deploy."),
});

/** Each of these ends the command after one registration, or allows only one. */
const SINGLE_RUN_FLAGS = ["check-index", "detach", "output", "queue"];

/** Throws for a flag that would have no effect. */
export function checkWatchFlags(flags: Readonly<Record<string, unknown>>): void {
  const given = (flags.watch ? SINGLE_RUN_FLAGS : Object.keys(WATCH_FLAGS)).find((name) =>
    [flags[name]].flat().some((value) => value !== undefined && value !== false),
  );
  if (given) throw new UsageError(`-${given} ${flags.watch ? "cannot be used with" : "requires"} -watch`);
}
