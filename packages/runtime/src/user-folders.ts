import { homedir } from "node:os";
import { join } from "node:path";

/** What can be had again: `$XDG_CACHE_HOME/steppe`, by default `~/.cache/steppe`. */
export function cacheFolder(): string {
  return join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "steppe");
}

/** What has to last: `$XDG_STATE_HOME/steppe`, by default `~/.local/state/steppe`. */
export function stateFolder(): string {
  return join(process.env.XDG_STATE_HOME || join(homedir(), ".local/state"), "steppe");
}
