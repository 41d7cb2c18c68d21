// Flags that mean the same in several commands.
import type { Flags } from "./command-line.ts";
import { flag } from "./flag.ts";

/** For commands that create an evaluation and monitor it. */
export const MONITOR_FLAGS = {
  detach: flag.switch("Print the evaluation's ID and return."),
  verbose: flag.switch("Whole IDs."),
};

export const LOG_FLAGS = {
  "log-level": flag.text("LEVEL", "trace, debug, info, warn, error or off."),
  "log-json": flag.switch("Log JSON also to a terminal."),
};

export const PAGE_FLAGS = {
  filter: flag.text("EXPRESSION", "Only those that it fits."),
  "per-page": flag.number("N", "Results per page."),
  "page-token": flag.text("TOKEN", "Where the page starts."),
};

export function pageQuery(flags: Flags<typeof PAGE_FLAGS>) {
  return { filter: flags.filter, per_page: flags["per-page"], next_token: flags["page-token"] };
}
