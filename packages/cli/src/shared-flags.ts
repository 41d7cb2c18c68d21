// Flags that mean the same in several commands.
import type { Flags } from "./command-line.ts";
import { flag, section } from "./flag.ts";

/** For commands that create an evaluation and monitor it. */
export const MONITOR_FLAGS = {
  detach: flag.switch("Print the evaluation ID and exit, instead of monitoring the evaluation."),
  verbose: flag.switch("Show full IDs."),
};

export const LOG_FLAGS = {
  "log-level": flag.text("LEVEL", "Log level: trace, debug, info, warn, error or off. Default: info."),
  "log-json": flag.switch("Log in JSON even on a terminal. Default: JSON only if the output is not a terminal."),
};

export const PAGE_FLAGS = section("List options", {
  filter: flag.text("EXPRESSION", "Show only results that match this filter expression."),
  "per-page": flag.number("N", "Maximum number of results per page. Default: all results."),
  "page-token": flag.text("TOKEN", "Start at this page. The previous page prints the token on standard error."),
});

export function pageQuery(flags: Flags<typeof PAGE_FLAGS>) {
  return { filter: flags.filter, per_page: flags["per-page"], next_token: flags["page-token"] };
}
