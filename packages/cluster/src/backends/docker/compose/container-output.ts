// Reads a container's standard output and standard error.
import { closeSync, openSync, writeSync } from "node:fs";
import { text } from "node:stream/consumers";
import { streamDocker } from "../../../host/docker.ts";

/** The container's last lines of output, with stdout and stderr merged by timestamp. */
export async function lastOutput(container: string, lines: number): Promise<string> {
  const stamped: string[] = [];
  await streamDocker({}, ["logs", "--timestamps", `--tail=${lines}`, container], async ({ stdout, stderr }) => {
    for (const output of await Promise.all([text(stdout), text(stderr)]))
      stamped.push(...(output.match(/[^\n]+/g) ?? []));
  });
  const split = stamped.map((line) => /^(\S*) ?(.*)/s.exec(line) ?? []);
  split.sort(([, one = ""], [, other = ""]) => Number(one > other) - Number(one < other));
  return split.map(([, , line]) => `${line}\n`).join("");
}

export async function writeLog(container: string, path: string): Promise<void> {
  const file = openSync(path, "w", 0o600);
  await streamDocker({}, ["logs", "--timestamps", container], ({ stdout, stderr }) => {
    for (const stream of [stdout, stderr]) stream.on("data", (chunk: Buffer) => writeSync(file, chunk));
  }).finally(() => closeSync(file));
}
