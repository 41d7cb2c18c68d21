// Runs shell commands for transcripts, and replaces output that varies between runs with placeholders.
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { expect } from "vitest";

export interface Shell {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** What a command prints, and its exit code unless that is 0. */
export function run(command: string, { cwd, env }: Shell, timeout = 0): Promise<string> {
  return new Promise((resolve) => {
    execFile("/bin/sh", ["-c", `exec 2>&1; ${command}`], { cwd, env, timeout }, (error, stdout) => {
      resolve(error === null ? stdout : `${stdout}[exit ${error.code ?? error.signal}]\n`);
    });
  });
}

/** Writes a `steppe` script below `folder`, and returns a PATH that finds the script. */
export async function pathWithSteppe(folder: string): Promise<string> {
  const bin = join(folder, "bin");
  mkdirSync(bin);
  writeFileSync(join(bin, "steppe"), `#!/bin/sh\nexec ${(await steppeCommand()).join(" ")} "$@"\n`, { mode: 0o755 });
  return `${bin}:${process.env.PATH}`;
}

/** Runs the commands of a transcript, and expects the same output. UPDATE=1 writes it again. */
export async function replay(path: string, shell: Shell): Promise<void> {
  const expected = readFileSync(path, "utf8");
  let session = /^(#.*\n)*/.exec(expected)?.[0] ?? "";
  for (const [, command = ""] of expected.matchAll(/^\$ (.*)$/gm))
    session += `\n$ ${command}\n${settled(await run(command, shell, DEADLINE_MS))}`;
  if (process.env.UPDATE) writeFileSync(path, session);
  expect(session).toBe(expected);
}

/** Replaces IDs, times and addresses with placeholders, and reduces the gaps between columns to two spaces. */
export function settled(text: string): string {
  return text
    .replace(/\bdispatch-\d+-[0-9a-f]+/g, "dispatch-<id>")
    .replace(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "<uuid>")
    .replace(/\b[0-9a-f]{32}\b/g, "<trace>")
    .replace(/\b[0-9a-f]{8}\b/g, "<id>")
    .replace(/([Ee]poch +(?:= )?|granted +\w+ +)\d{10}\b/g, "$1<epoch>")
    .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, "<time>")
    .replace(/\b(\d+(h|m|s))+ ago\b/g, "<span> ago")
    .replace(/\b\d+(\.\d+){3}:\d+\b/g, "<address>")
    .replace(/((?:[Ii]ndex:?|Index +=|-check-index) )[1-9]\d*/g, "$1<index>")
    .replaceAll(new RegExp(`\\b${hostname()}\\b`, "g"), "<host>")
    .replace(/\b127\.0\.0\.1 {2,}\d+/g, "127.0.0.1  <port>")
    .replaceAll(/(\S) {2,}/g, "$1  ")
    .replace(/ +$/gm, "");
}
