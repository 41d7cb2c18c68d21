// The ways in which an HTTP server can reply badly.
import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";

/** `good` is the body that a healthy server would send. */
export type BadReply = (response: ServerResponse, good: Buffer) => void;

export const HEADERS = { "Content-Type": "application/json", "X-Consul-Index": "7", Connection: "close" };
export const REDIRECT_TARGET = "/elsewhere";

export function reply(status: number, body: string | Buffer = "", headers: object = {}): BadReply {
  return (response) => response.writeHead(status, { ...HEADERS, ...headers }).end(body);
}

function raw(text: string): BadReply {
  return (response) => response.socket?.end(text);
}

function endless(status: number): BadReply {
  const chunk = Buffer.alloc(2 ** 20, "x");
  return (response) => {
    const source: Readable = new Readable({ read: () => source.push(chunk) });
    source.pipe(response.writeHead(status, HEADERS));
  };
}

const half = (body: Buffer): Buffer => body.subarray(0, body.length >> 1);

export const BAD_REPLIES: Readonly<Record<string, BadReply>> = {
  "empty: 200": reply(200),
  "empty: 204": reply(204),
  "empty: 205": reply(205),
  "empty: 304": reply(304),
  "empty: 500": reply(500),
  "cut: before the reply": raw(""),
  "cut: by a reset": (response) => response.socket?.resetAndDestroy(),
  "cut: in the headers": raw("HTTP/1.1 200 OK\r\nContent-Le"),
  "cut: in the body": raw('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{"a":'),
  "cut: with a matching length": (response, good) => response.writeHead(200, HEADERS).end(half(good)),
  "huge: headers": reply(200, "", { "X-Padding": "x".repeat(2 ** 18) }),
  "huge: endless body": endless(200),
  "huge: endless error": endless(500),
  "huge: error message": reply(500, JSON.stringify({ message: "x".repeat(1e5), errors: ["x".repeat(1e5)] })),
  "huge: nesting": reply(200, "[".repeat(2e4) + "]".repeat(2e4)),
  "huge: a million objects": reply(200, `[${"{},".repeat(1e6)}{}]`),
  "slow: no headers": () => undefined,
  "slow: half a body": (response, good) => response.writeHead(200, HEADERS).write(half(good)),
  "redirected: elsewhere": reply(307, "", { Location: REDIRECT_TARGET }),
  "redirected: in a circle": (response) => response.writeHead(302, { ...HEADERS, Location: response.req.url }).end(),
  "redirected: to no address": reply(301, "", { Location: "http://[" }),
  "malformed: not HTTP": raw("SSH-2.0-OpenSSH\r\n"),
  "malformed: chunk size": raw("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\nzz\r\n"),
  "malformed: status 101": raw("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n"),
  "malformed: status 999": reply(999),
  "malformed: not gzip": reply(200, "plain", { "Content-Encoding": "gzip" }),
  "malformed: HTML": reply(200, "<html>Sign in</html>"),
  "malformed: not UTF-8": reply(200, Buffer.alloc(64, 0xff)),
  "malformed: null": reply(200, "null"),
  "malformed: a number": reply(200, "7"),
  "malformed: a list of null": reply(200, "[null]"),
  "malformed: another object": reply(200, '{"id":7}'),
};

/** Copies of a JSON value, each with one field of the wrong type. */
export function withWrongTypes(value: unknown): unknown[] {
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) return [];
  return Object.entries(value).flatMap(([key, field]) =>
    [typeof field === "string" ? { a: 1 } : "text", ...withWrongTypes(field)].map((wrong) =>
      Array.isArray(value) ? value.with(Number(key), wrong) : { ...value, [key]: wrong },
    ),
  );
}
