// Finds where HTTP/1 messages begin and end in a byte stream. Unlike node:http it changes no byte, sends no response
// and has no time-outs, so a client sees the agent's own behaviour, even for a malformed request.
import { STATUS_CODES } from "node:http";

export interface Head {
  /** The words of the first line: method and URL, or version and status. */
  readonly words: readonly string[];
  /** By lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  readonly bytes: Buffer;
}

export interface Chunk {
  readonly bytes: Buffer;
  /** False for chunk sizes and trailers. */
  readonly isContent: boolean;
}

/** The maximum size of a message head in bytes: twice an agent's own limit. */
const HEAD_MAX = 256 * 1024;
/** Matches a complete or partial HTTP/1 start line. TLS records and websocket frames do not match. */
const FIRST_LINE = /^[\r\n]*(?:$|[A-Z][^\n]*$|HTTP\/1\.|[A-Z-]+ [^ ]+ HTTP\/1\.\d\r\n)/;

export class MessageReader {
  readonly #source: AsyncIterator<Buffer>;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterator<Buffer>) {
    this.#source = source;
  }

  /** The next message's head. Undefined if the stream ends or is not HTTP/1; `rest` then has all unread bytes. */
  async head(): Promise<Head | undefined> {
    do {
      const text = this.#buffer.toString("latin1", 0, HEAD_MAX);
      if (!FIRST_LINE.test(text)) return undefined;
      const end = /[^\r\n]\r?\n\r?\n/.exec(text);
      if (end !== null) return parseHead(this.#take(end.index + end[0].length));
    } while (this.#buffer.length < HEAD_MAX && (await this.#fill()));
    return undefined;
  }

  /** Reads a body, of `defaultLength` unless the headers give a length. Throws `Truncated` if it ends early. */
  body({ headers }: Head, defaultLength: number): AsyncIterable<Chunk> {
    if (/chunked$/i.test(headers.get("transfer-encoding") ?? "")) return this.#chunks();
    return this.#content(Number(headers.get("content-length") ?? defaultLength));
  }

  rest(): AsyncIterable<Chunk> {
    return this.#content(Number.POSITIVE_INFINITY);
  }

  async *#content(length: number): AsyncIterable<Chunk> {
    let left = Math.floor(length);
    while (left > 0 && (this.#buffer.length > 0 || (await this.#fill()))) {
      const bytes = this.#take(left);
      left -= bytes.length;
      yield { bytes, isContent: true };
    }
    if (left > 0 && Number.isFinite(left)) throw new Truncated();
  }

  async *#chunks(): AsyncIterable<Chunk> {
    for (;;) {
      const size = Number.parseInt(yield* this.#line(), 16);
      if (!(size > 0)) break;
      yield* this.#content(size);
      yield* this.#line();
    }
    let trailer: string;
    do trailer = yield* this.#line();
    while (trailer !== "");
  }

  async *#line(): AsyncGenerator<Chunk, string> {
    while (!this.#buffer.includes("\n")) {
      if (this.#buffer.length > HEAD_MAX || !(await this.#fill())) throw new Truncated();
    }
    const bytes = this.#take(this.#buffer.indexOf("\n") + 1);
    yield { bytes, isContent: false };
    return bytes.toString("latin1").trim();
  }

  async #fill(): Promise<boolean> {
    const { done, value } = await this.#source.next();
    if (!done) this.#buffer = this.#buffer.length === 0 ? value : Buffer.concat([this.#buffer, value]);
    return !done;
  }

  #take(length: number): Buffer {
    const bytes = this.#buffer.subarray(0, length);
    this.#buffer = this.#buffer.subarray(length);
    return bytes;
  }
}

/** The stream ended in the middle of a body. */
export class Truncated extends Error {}

/** A whole response, after which the connection closes. */
export function textResponse(status: number, text: string, method = "GET"): string {
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    "Content-Type: text/plain; charset=utf-8",
    `Content-Length: ${Buffer.byteLength(text)}`,
    "Connection: close",
  ];
  return `${head.join("\r\n")}\r\n\r\n${method === "HEAD" ? "" : text}`;
}

/** The head's bytes, with one more header before its empty line. */
export function withHeader({ bytes }: Head, name: string, value: string): Buffer {
  return Buffer.from(bytes.toString("latin1").replace(/\r?\n$/, `${name}: ${value}\r\n$&`), "latin1");
}

function parseHead(bytes: Buffer): Head {
  const [first = "", ...lines] = bytes.toString("latin1").trim().split(/\r?\n/);
  const headers = lines.map((line): [string, string] => {
    const colon = line.indexOf(":");
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()];
  });
  return { words: first.split(" "), headers: new Map(headers), bytes };
}
