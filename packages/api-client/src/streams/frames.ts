// Decodes the framed streams of logs, files and agents' logs: JSON objects with no separator, and `{}` as a heartbeat.
import type { StreamFrame } from "../../gen/bodies.ts";
import type { ByteStream } from "../../gen/operations.ts";
import { ApiError } from "../transport/errors.ts";

export interface Frame extends Required<Omit<StreamFrame, "Data">> {
  readonly Data: Uint8Array;
}

const ERROR_LENGTH_MAX = 200;
/** The built-in one, which Node has since 25, is many times as fast. */
const decodeBase64 = (Uint8Array as { fromBase64?: typeof fromBase64 }).fromBase64 ?? fromBase64;

/** Rejects with whatever is not a frame: Nomad appends the text of an error to a stream that has begun. */
export async function* readFrames(body: ByteStream): AsyncGenerator<Frame, void> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    rest += decoder.decode(chunk, { stream: true });
    for (let end = rest.indexOf("}"); end >= 0; end = rest.indexOf("}", end + 1)) {
      let frame: StreamFrame;
      try {
        frame = JSON.parse(rest.slice(0, end + 1));
      } catch {
        // A frame has no nested objects, but a file's name can have braces.
        continue;
      }
      [rest, end] = [rest.slice(end + 1), 0];
      const { Data, File = "", Offset = 0, FileEvent = "" } = frame;
      yield { Data: decodeBase64(Data ?? ""), File, Offset, FileEvent };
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
