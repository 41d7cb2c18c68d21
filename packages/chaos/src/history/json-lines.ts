// Reads JSON lines strictly. A lenient decoder and `JSON.parse` would silently lose bytes, digits and repeated fields.
import { constants } from "node:buffer";
import { createReadStream } from "node:fs";
import { quote } from "@steppe/checkers";
import { decodeUtf8 } from "@steppe/model";
import { cannotRead } from "@steppe/runtime/unreadable";
import { MemoryGuard } from "../memory.ts";

/** Its message completes "line 7 of FILE …". */
export class InvalidLine extends Error {
  /** Undefined for the line that is being read. */
  readonly line: number | undefined;

  constructor(message: string, line?: number) {
    super(message);
    this.line = line;
  }
}

export type JsonObject = Record<string, unknown>;

export interface JsonLine {
  readonly object: JsonObject;
  /** The numbers as they are written, in order, by the field that holds them or their list, such as `call.value`. */
  readonly numbers: ReadonlyMap<string, readonly string[]>;
}

/** About how many bytes of the heap a byte of a line takes while the line is parsed. */
const PARSED_BYTES = 8;

/** Passes each line that is not blank to `take`. Rejects with the number of the first invalid line. */
export async function readJsonLines(
  file: string,
  chunks: AsyncIterable<Buffer>,
  take: (line: JsonLine) => void,
): Promise<void> {
  const memory = new MemoryGuard();
  let parts: Buffer[] = [];
  let [number, size, isAfterCr] = [1, 0, false];
  const add = (part: Buffer): void => {
    parts.push(part);
    size += part.length;
    if (size < constants.MAX_STRING_LENGTH && !memory.isFull(size * PARSED_BYTES)) return;
    throw new Error(`out of memory at line ${number} of ${file}: allow more with NODE_OPTIONS=--max-old-space-size=MB`);
  };
  const endLine = (): void => {
    const remedy = "save the file as uncompressed UTF-8";
    const text = decodeUtf8(Buffer.concat(parts), `line ${number} of ${file}`, { remedy }).trim();
    if (text !== "") take({ object: parseObject(text), numbers: scan(text) });
    [parts, size, number] = [[], 0, number + 1];
  };
  try {
    for await (const chunk of chunks) {
      let from = 0;
      // Not `readline`, which also ends a line at U+2028 and U+2029. A JSON string may hold those.
      for (const { 0: end, index } of chunk.toString("latin1").matchAll(/[\r\n]/g)) {
        add(chunk.subarray(from, index));
        if (!(isAfterCr && end === "\n" && size === 0)) endLine();
        [from, isAfterCr] = [index + 1, end === "\r"];
      }
      add(chunk.subarray(from));
    }
    endLine();
  } catch (error) {
    throw error instanceof InvalidLine ? new Error(`line ${number} of ${file} ${error.message}`) : error;
  }
}

/** `-` is standard input. */
export async function* chunksOf(file: string): AsyncGenerator<Buffer> {
  try {
    yield* file === "-" ? process.stdin : createReadStream(file);
  } catch (cause) {
    throw cannotRead(file, cause);
  }
}

function parseObject(text: string): JsonObject {
  if (/^\[\s*($|[{\]])/.test(text))
    throw new InvalidLine("starts a JSON array, but each line must be one object: convert the file with jq -c '.[]'");
  if (/^(#|\/\/|\/\*|--|;)/.test(text)) throw new InvalidLine("is a comment, which JSON does not allow: remove it");
  if (!text.startsWith("{")) throw new InvalidLine(`is not a JSON object: ${quote(text)}`);
  try {
    return JSON.parse(text);
  } catch (error) {
    const { message } = error as Error;
    const at = Number(/at position (\d+)/.exec(message)?.[1] ?? (message.includes("end of JSON") ? text.length : 0));
    if (at < text.length) {
      const isComment = /^(#|\/\/|\/\*)/.test(text.slice(at));
      throw new InvalidLine(isComment ? "has a comment, which JSON does not allow" : `is not valid JSON: ${message}`);
    }
    const spread = "if the object continues on the next line, convert the file with jq -c .";
    throw new InvalidLine(
      text === "{" ? `is only the start of an object: ${spread}` : `is cut off: complete or remove it, or ${spread}`,
    );
  }
}

/** Finds the numbers of a valid JSON text. Refuses a repeated field, of which `JSON.parse` keeps only the last. */
function scan(text: string): Map<string, string[]> {
  const numbers = new Map<string, string[]>();
  const open: { readonly names: Set<string>; readonly prefix: string; field: string }[] = [];
  const token = /["{}]|-?\d[\d.eE+-]*/g;
  const colon = /\s*:/y;
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [found] = match;
    const object = open.at(-1);
    if (found === "{" || object === undefined) {
      open.push({ names: new Set(), prefix: object === undefined ? "" : `${object.field}.`, field: "" });
    } else if (found === "}") open.pop();
    else if (found !== '"') numbers.get(object.field)?.push(found) ?? numbers.set(object.field, [found]);
    else {
      token.lastIndex = colon.lastIndex = endOfString(text, match.index);
      if (!colon.test(text)) continue;
      const written = text.slice(match.index + 1, token.lastIndex - 1);
      const name: string = written.includes("\\") ? JSON.parse(`"${written}"`) : written;
      // A name with a dot must not pass for a nested field.
      object.field = object.prefix + (name.includes(".") ? `[${name}]` : name);
      if (object.names.has(name)) throw new InvalidLine(`has the field ${quote(object.field)} twice`);
      object.names.add(name);
    }
  }
  return numbers;
}

/** The index after the closing quote, or 0 if there is none. */
export function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); ; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text[end - backslashes - 1] === "\\") backslashes++;
    if (backslashes % 2 === 0) return end + 1;
  }
}
