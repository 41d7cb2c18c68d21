import { homedir } from "node:os";
import { join } from "node:path";

/** What can be had again: `$XDG_CACHE_HOME/steppe`, by default `~/.cache/steppe`. */
export function cacheFolder(): string {
  return join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "steppe");
}

export function defaultFolder(): string {
  return join(cacheFolder(), "cluster");
}
