// Decodes the framed streams of logs, files and agents' logs: JSON objects with no separator, and `{}` as a heartbeat.
import type { StreamFrame } from "../../gen/bodies.ts";
import type { ByteStream } from "../../gen/operations.ts";
import { ApiError } from "../transport/errors.ts";

export interface Frame extends Required<Omit<StreamFrame, "Data">> {
  readonly Data: Uint8Array;
}

/** A frame has no nested objects, but a file's name can have braces. */
const FRAME = /^\s*\{(?:[^"{}]|"[^"\\]*(?:\\.[^"\\]*)*")*\}/;
const ERROR_LENGTH_MAX = 200;

/** Rejects with whatever is not a frame: Nomad appends the text of an error to a stream that has begun. */
export async function* readFrames(body: ByteStream): AsyncGenerator<Frame, void> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    rest += decoder.decode(chunk, { stream: true });
    for (let found = FRAME.exec(rest); found !== null; found = FRAME.exec(rest)) {
      rest = rest.slice(found[0].length);
      const { Data, File = "", Offset = 0, FileEvent = "" }: StreamFrame = JSON.parse(found[0]);
      yield { Data: fromBase64(Data ?? ""), File, Offset, FileEvent };
    }
    if (/^\s*[^\s{]/.test(rest)) break;
  }
  const text = rest.trim().slice(0, ERROR_LENGTH_MAX);
  if (text.startsWith("{")) throw new ApiError(0, "the stream broke off within a frame");
  if (text !== "")
    throw new ApiError(200, `the stream has text in place of a frame: ${text}`, { code: "server-error" });
}

function fromBase64(text: string): Uint8Array {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
