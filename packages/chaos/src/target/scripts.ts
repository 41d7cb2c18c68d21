// Finds Windows line ends in the scripts that a command names.
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";

/** Matches each program or script that a command runs. Group 1 is an interpreter such as `sh`, and group 2 the name. */
const CALLED = /(?:^|[\n;&|(])[ \t]*(?:exec +)?((?:(?:ba|da|z)?sh|source|\.) +(?:-[eux]+ +)*)?["']?([\w./-]+)/g;
const SCRIPT_BYTES_MAX = 1024 * 1024;

/** Throws if the command runs a shell script with CRLF line ends. The script's failures would look like the service's. */
export function checkScripts(command: string, dir: string): void {
  for (const [, shell, name = ""] of command.matchAll(CALLED)) {
    const text = shell !== undefined || name.includes("/") ? readScript(resolve(dir, name)) : "";
    const isShell = shell !== undefined || /^#!.*sh\b/.test(text);
    if (isShell && text.includes("\r\n"))
      throw new Error(`the script ${name} has Windows line ends (CRLF), which a shell misreads: save it with LF`);
  }
}

/** Empty if the file is missing, since an earlier command may create the script. */
function readScript(file: string): string {
  try {
    const stats = statSync(file);
    return stats.isFile() && stats.size <= SCRIPT_BYTES_MAX ? readFileSync(file, "latin1") : "";
  } catch {
    return "";
  }
}
