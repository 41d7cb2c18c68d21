import { join, normalize, relative, sep } from "node:path";
import { SteppeError } from "@steppe/model";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { FORMER_SUPERVISOR } from "../drivers/driver.ts";
import { EscapeError, type Pinned, pinInside } from "../inside-dir.ts";

/**
 * Pins the file at `path` in an allocation's directory, or returns undefined if it does not exist. Throws an API error
 * if the path escapes the directory, by `..` or a symlink, or leads to a task's secrets.
 */
export function resolveInside(root: string, path: string): Pinned | undefined {
  const inside = normalize(`./${path}`);
  if (inside === ".." || inside.startsWith(`..${sep}`)) throw escapes();
  if (isSecret(inside)) throw prohibited(path);
  const file = pin(root, inside, path);
  if (file === undefined || !isSecret(relative(root, file.path))) return file;
  file[Symbol.dispose]();
  throw prohibited(path);
}

function pin(root: string, inside: string, asked: string): Pinned | undefined {
  try {
    return unlessMissing(() => pinInside(root, join(root, inside)));
  } catch (error) {
    if (error instanceof EscapeError) throw escapes();
    throw new SteppeError("refused", `${asked}: ${(error as Error).message}`, { cause: error });
  }
}

function escapes(): SteppeError {
  return new SteppeError("invalid", "Path escapes the alloc directory");
}

function prohibited(asked: string): SteppeError {
  return new SteppeError("invalid", `Reading secret file prohibited: ${asked}`);
}

/** True for `<task>/secrets`, `<task>/private` and the supervisor directory of 0.1.0. */
function isSecret(inside: string): boolean {
  const [first = "", second = ""] = inside.split(sep);
  return ((second === "secrets" || second === "private") && first !== "alloc") || first === FORMER_SUPERVISOR;
}
