import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";

/** A file that is named on the command line; `-` is standard input. Throws unless it is UTF-8. */
export async function readInput(file: string): Promise<string> {
  const { decodeUtf8 } = await import("@steppe/job-files");
  return decodeUtf8(file === "-" ? await buffer(process.stdin) : readFileSync(file));
}

/** `source` names the file or the flag in an error; `-` is standard input. */
export function parseJson<T>(text: string, source: string): T {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error(`${source === "-" ? "standard input" : source} is not valid JSON: ${(cause as Error).message}`, {
      cause,
    });
  }
}
