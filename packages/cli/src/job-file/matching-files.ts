// Glob matching for `fileset`. Nomad's wildcards match names that begin with a dot, which Node's glob cannot do.
import { type Stats, statSync } from "node:fs";
import { globSync } from "tinyglobby";

/** Returns sorted paths, relative to `folder`. */
export function matchingFiles(folder: string, pattern: string): string[] {
  // For Nomad, parentheses, quotes, `|` and a leading `!` are plain characters, and `{a}` is a choice of one.
  const escaped = pattern.replace(
    /\\.|([()"|]|^!)|\{([^{},]*)\}/gs,
    (it, plain, only) => only ?? (plain ? `\\${it}` : it),
  );
  return globSync(`./${escaped}`, { cwd: folder, dot: true, expandDirectories: false }).sort();
}

/** Undefined on any error, including a parent that is not a directory or is not readable. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
