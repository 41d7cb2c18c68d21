// Keeps the bytes of headers as Nomad sends them. Fastify writes their names in lower case, which HTTP allows, but shell
// scripts grep for `X-Nomad-Index`.
import { type IncomingMessage, type OutgoingHttpHeader, type OutgoingHttpHeaders, ServerResponse } from "node:http";
import { own } from "@steppe/model";

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[];

/** Maps lower-case header names to their spelling. Names come from code and configuration, never from clients. */
const spellings = new Map<string, string>();

/** Registers the exact case in which to send a header's name. By default, each word is capitalized. */
export function keepCase(name: string): string {
  spellings.set(name.toLowerCase(), name);
  return name;
}

for (const name of ["X-Nomad-LastContact", "X-Nomad-KnownLeader", "X-Nomad-NextToken"]) keepCase(name);

function spelled(name: string): string {
  return spellings.get(name) ?? keepCase(name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()));
}

/**
 * Restores the case of header names in two methods, because Fastify passes the headers of a stream to `setHeader`, and
 * all others to `writeHead`.
 */
export class RawResponse<Request extends IncomingMessage = IncomingMessage> extends ServerResponse<Request> {
  override setHeader(name: string, value: number | string | readonly string[]): this {
    return super.setHeader(spelled(name.toLowerCase()), value);
  }

  override writeHead(status: number, second?: string | Headers, third?: Headers): this {
    if (typeof second !== "object") return super.writeHead(status, second, third);
    if (Array.isArray(second)) return super.writeHead(status, second);
    const headers: OutgoingHttpHeader[] = [];
    for (const name in second) headers.push(spelled(name), own(second, name) ?? "");
    return super.writeHead(status, headers);
  }

  /**
   * An ASCII body is sent in one write with the headers. Other text is passed as a buffer, or Node would encode the
   * headers as UTF-8 too, and so double-encode their non-ASCII bytes, such as those of a page token.
   */
  override end(body?: unknown, second?: BufferEncoding | (() => void), third?: () => void): this {
    if (typeof second === "string") return super.end(body, second, third);
    const done = second ?? third;
    if (typeof body !== "string") return super.end(body, done);
    return super.end(Buffer.byteLength(body) === body.length ? body : Buffer.from(body), "latin1", done);
  }

  /** Node's implementation writes the headers as UTF-8, which would double-encode their non-ASCII bytes. */
  override flushHeaders(): void {
    this.write("", "latin1");
  }
}
