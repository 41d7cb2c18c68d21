// What to tell a user who named a file that cannot be opened.
import { readdirSync } from "node:fs";
import { basename, dirname, isAbsolute } from "node:path";
import { didYouMean } from "@steppe/model/did-you-mean";
import { messageOf } from "@steppe/model/text";

export function cannotRead(path: string, cause: unknown): Error {
  return new Error(`cannot read ${path}: ${fileProblem(path, cause)}`, { cause });
}

/** What is wrong and what to do, for an error of `node:fs`. Of any other error, its message. */
export function fileProblem(path: string, cause: unknown): string {
  switch ((cause as NodeJS.ErrnoException | undefined)?.code) {
    case "ENOENT":
      return `there is no such file or directory${similarFiles(path) || checkPath(path)}`;
    case "ENOTDIR":
      return `a part of the path is not a directory${checkPath(path)}`;
    case "EISDIR":
      return "it is a directory; name a file instead";
    case "EACCES":
    case "EPERM":
      return "permission denied; give this user access to it, or run as a user who has access";
    default:
      return messageOf(cause);
  }
}

function checkPath(path: string): string {
  return isAbsolute(path) ? "; check the path" : `; check the path, which is relative to ${process.cwd()}`;
}

function similarFiles(path: string): string {
  const name = basename(path);
  const folder = path.slice(0, path.lastIndexOf(name));
  try {
    return didYouMean(name, readdirSync(dirname(path)), (it) => JSON.stringify(folder + it));
  } catch {
    return "";
  }
}
