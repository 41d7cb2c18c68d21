import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import type { HclFunction } from "@steppe/job-files";

/** Functions of a job file that look at this machine's files, from the job file's own folder. */
export function fileFunctions(folder: string): [string, HclFunction][] {
  const path = (value: unknown) => resolve(folder, expand(String(value)));
  return [
    ["file", ([name]) => read(path(name), "utf8")],
    ["filebase64", ([name]) => read(path(name), "base64")],
    ["fileexists", ([name]) => existsSync(path(name)) && statSync(path(name)).isFile()],
    ["fileset", ([name, pattern]) => filesIn(path(name), String(pattern))],
    ["abspath", ([name]) => path(name)],
    ["pathexpand", ([name]) => expand(String(name))],
  ];
}

function expand(path: string): string {
  return path.replace(/^~(?=\/|$)/, homedir());
}

function read(path: string, encoding: "utf8" | "base64"): string {
  try {
    return readFileSync(path, encoding);
  } catch (cause) {
    throw new Error(`cannot read ${path}: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

function filesIn(folder: string, pattern: string): string[] {
  return globSync(pattern, { cwd: folder })
    .filter((name) => statSync(resolve(folder, name)).isFile())
    .sort();
}
