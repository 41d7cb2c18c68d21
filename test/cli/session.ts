// Commands as people type them, and what they print with names in the place of what differs from run to run.
import { execFile } from "node:child_process";
import { hostname } from "node:os";

export interface Shell {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** What a command prints, and its exit code unless that is 0. */
export function run(command: string, { cwd, env }: Shell): Promise<string> {
  return new Promise((resolve) => {
    execFile("/bin/sh", ["-c", `exec 2>&1; ${command}`], { cwd, env }, (error, stdout) => {
      resolve(error === null ? stdout : `${stdout}[exit ${error.code}]\n`);
    });
  });
}

/** Columns are as far apart as in the file. */
export function settled(text: string): string {
  return text
    .replace(/\bdispatch-\d+-[0-9a-f]+/g, "dispatch-<id>")
    .replace(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "<uuid>")
    .replace(/\b[0-9a-f]{8}\b/g, "<id>")
    .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, "<time>")
    .replace(/\b(\d+(h|m|s))+ ago\b/g, "<span> ago")
    .replace(/\b\d+(\.\d+){3}:\d+\b/g, "<address>")
    .replace(/((?:[Ii]ndex:?|Index +=|-check-index) )[1-9]\d*/g, "$1<index>")
    .replaceAll(new RegExp(`\\b${hostname()}\\b`, "g"), "<host>")
    .replace(/\b127\.0\.0\.1 {2,}\d+/g, "127.0.0.1  <port>")
    .replaceAll(/(\S) {2,}/g, "$1  ")
    .replace(/ +$/gm, "");
}
