// Glob matching for `fileset`. Nomad's wildcards match names that begin with a dot, which Node's glob cannot do.
import { readdirSync, realpathSync, type Stats, statSync } from "node:fs";
import { join, relative } from "node:path";

/** Returns sorted paths, relative to `folder`. */
export function matchingFiles(folder: string, pattern: string): string[] {
  const paths = alternativesOf(pattern).flatMap((it) => matches(folder, it.split("/")));
  return [...new Set(paths.map((path) => relative(folder, path)))].sort();
}

/** Undefined on any error, including a parent that is not a directory or is not readable. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** Expands `{a,b}`. An alternative may contain slashes, so this runs before the pattern is split. */
function alternativesOf(pattern: string): string[] {
  const [, before = "", choices, after = ""] = /^(.*)(?<!\\)\{([^{}]*)\}(.*)$/s.exec(pattern) ?? [];
  return choices?.split(",").flatMap((it) => alternativesOf(before + it + after)) ?? [pattern];
}

function matches(path: string, [part, ...rest]: readonly string[]): string[] {
  if (part === undefined) return statOf(path)?.isFile() ? [path] : [];
  if (!/[*?[\\]/.test(part)) return matches(join(path, part), rest);
  if (!statOf(path)?.isDirectory()) return [];
  const names = readdirSync(path);
  if (part !== "**") {
    const pattern = regExpOf(part);
    return names.filter((name) => pattern.test(name)).flatMap((name) => matches(join(path, name), rest));
  }
  const below = names.map((name) => join(path, name)).filter((child) => isFolderBelow(child, path));
  return [...matches(path, rest.length === 0 ? ["*"] : rest), ...below.flatMap((it) => matches(it, [part, ...rest]))];
}

/** Whether `child` is a directory to descend into. Follows symbolic links, unless they point to an ancestor. */
function isFolderBelow(child: string, parent: string): boolean {
  return (
    statOf(child)?.isDirectory() === true && !join(realpathSync(parent), "/").startsWith(join(realpathSync(child), "/"))
  );
}

function regExpOf(part: string): RegExp {
  const source = part.replace(/\[[^\]]+\]|\\?./gsu, (token) => {
    if (token === "*") return ".*";
    if (token === "?") return ".";
    if (token.length > 2 && token.startsWith("[")) return token.replace(/^\[!/, "[^");
    return token.replace(/^\\(?=.)/s, "").replace(/[$()*+.?[\\\]^{|}]/, "\\$&");
  });
  return new RegExp(`^${source}$`, "su");
}
