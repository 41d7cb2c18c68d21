import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { decodeUtf8, type Utf8Options } from "@steppe/model";
import { cannotRead } from "@steppe/runtime/unreadable";

/** The name to use in error messages for a file argument. */
export function nameOfInput(file: string): string {
  return file === "-" ? "standard input" : file;
}

/** Reads a file that the user named. If that fails, the error says what to do. */
export function readNamedFile(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    throw cannotRead(file, cause);
  }
}

/** Reads a file argument; `-` is standard input. */
export async function readInputBytes(file: string): Promise<Buffer> {
  return file === "-" ? await buffer(process.stdin) : readNamedFile(file);
}

/** Like `readInputBytes`, but returns text. Throws unless the input is UTF-8. */
export async function readInput(file: string, options?: Utf8Options): Promise<string> {
  return decodeUtf8(await readInputBytes(file), nameOfInput(file), options);
}

/** Like `readInput`, for a file in HCL, whose comments need not be UTF-8. */
export async function readHclInput(file: string): Promise<string> {
  const { decodeHcl } = await import("@steppe/jobspec/files");
  return decodeHcl(await readInputBytes(file), nameOfInput(file));
}

/** `source` names the file or the flag in an error; `-` is standard input. */
export async function parseJson<T>(text: string, source: string): Promise<T> {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const problem = (await placedProblem(text)) ?? (cause as Error).message;
    throw new Error(`${nameOfInput(source)} is not valid JSON: ${problem}`, { cause });
  }
}

/** Describes a JSON error with line and column. Node's messages often lack them, and hide invisible characters. */
async function placedProblem(text: string): Promise<string | undefined> {
  const { parseJsonSource } = await import("@steppe/jobspec/files");
  try {
    parseJsonSource({ text, filename: "" });
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^:(\d+):(\d+): (malformed JSON: )?/, "line $1, column $2: ");
  }
}
