// HCL functions that read this machine's files. Nomad resolves a relative path from the working directory. Job files
// written for Steppe expect paths relative to the job file, so that is tried first, and the working directory second.

import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import type { HclFunction } from "@steppe/jobspec/files";
import { decodeUtf8, SteppeError } from "@steppe/model";
import { fileProblem } from "@steppe/runtime/unreadable";
import { matchingFiles, statOf } from "./matching-files.ts";

export interface Folders {
  readonly jobFile: string;
  readonly working: string;
}

type Warn = (message: string) => void;
export type WillRead = (path: string) => void;

export function fileFunctions({ jobFile, working }: Folders, warn: Warn, willRead?: WillRead): [string, HclFunction][] {
  const places = (name: string) => [...new Set([jobFile, working].map((folder) => resolve(folder, expand(name))))];
  const filesAt = (name: string) =>
    places(name).filter((path) => {
      if (!statOf(path)?.isDirectory()) willRead?.(path);
      return statOf(path)?.isFile();
    });
  const warnOfBoth = (call: string, [own, other]: readonly string[]) =>
    warn(`${call} uses ${own}, beside the job file; Nomad would use ${other}, which differs`);

  const read = (caller: string, name: string): Buffer => {
    const found = filesAt(name);
    // Fall back to a path that is not a regular file but may be readable, such as a pipe.
    const path = found[0] ?? places(name).find(statOf) ?? refuse(`no file exists at ${places(name).join(" or ")}`);
    const bytes = bytesOf(path);
    if (found[1] !== undefined && !hasContent(found[1], bytes)) warnOfBoth(`${caller}(${JSON.stringify(name)})`, found);
    return bytes;
  };
  const file = (name: string): string =>
    decodeUtf8(read("file", name), JSON.stringify(name), { keepsBom: true, remedy: "use filebase64" });
  const fileset = (name: string, pattern: string): string[] => {
    const [own = [], other = []] = places(name).map((folder) => matchingFiles(folder, pattern));
    if (own.length === 0) return other;
    if (other.length > 0 && own.join("\0") !== other.join("\0")) {
      warnOfBoth(`fileset(${JSON.stringify(name)}, ${JSON.stringify(pattern)})`, places(name));
    }
    return own;
  };
  const abspath = (name: string): string => {
    const [own = "", other] = places(name);
    if (other === undefined) return own;
    if (statOf(own) === undefined && statOf(other) !== undefined) return other;
    warnOfBoth(`abspath(${JSON.stringify(name)})`, [own, other]);
    return own;
  };
  return [
    ["file", ofTexts(file)],
    ["filebase64", ofTexts((name) => read("filebase64", name).toString("base64"))],
    ["fileexists", ofTexts((name) => filesAt(name).length > 0)],
    ["fileset", ofTexts(fileset)],
    ["abspath", ofTexts(abspath)],
    ["pathexpand", ofTexts(expand)],
  ];
}

function ofTexts(compute: (...texts: string[]) => ReturnType<HclFunction>): HclFunction {
  return (args) => {
    if (args.length < compute.length) refuse(`takes ${compute.length === 1 ? "a path" : "a path and a pattern"}`);
    return compute(...args.map((it) => (typeof it === "object" ? refuse("expected a string") : String(it))));
  };
}

/** Throws an error that HCL's `try` and `can` catch. The evaluator adds the function's name and position. */
function refuse(message: string, cause?: unknown): never {
  throw new SteppeError("invalid", message, { cause });
}

function expand(path: string): string {
  return path.replace(/^~(?=\/|$)/, homedir);
}

function bytesOf(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    return refuse(`cannot read ${path}: ${fileProblem(path, cause)}`, cause);
  }
}

function hasContent(path: string, bytes: Buffer): boolean {
  try {
    return readFileSync(path).equals(bytes);
  } catch {
    return false;
  }
}
