import { pipeline, Readable } from "node:stream";
import { promisify } from "node:util";
import { deflate, gzip } from "node:zlib";
import { chooseEncoding, type Encoding } from "@steppe/api";
import type { FastifyReply, onSendHookHandler } from "fastify";
import { createCompressor } from "../reply/stream.ts";

/** Gives the body its final form: compressed if the client accepts that, and left out for HEAD. */
export const compress: onSendHookHandler = ({ method, headers }, reply, body, done) => {
  const accepted = chooseEncoding(headers["accept-encoding"]);
  // Long lists arrive here already compressed, because that work is shared by all clients of the same list.
  const encoding = accepted && !reply.hasHeader("content-encoding") ? accepted : undefined;
  if (body instanceof Readable) {
    if (encoding === undefined || reply.hasHeader("content-length")) return done();
    reply.header("content-encoding", encoding);
    // The callback ignores errors, because fastify handles errors on the returned stream.
    return done(null, method === "HEAD" ? body : pipeline(body, createCompressor(encoding), () => undefined));
  }
  if (typeof body !== "string" && !Buffer.isBuffer(body)) return done();
  if (method === "HEAD") {
    reply.header("content-length", String(Buffer.byteLength(body)));
    return done(null, "");
  }
  if (encoding === undefined || body.length === 0) return done();
  reply.header("content-encoding", encoding);
  compressed(reply, body, encoding)
    .then((packed) => done(null, packed))
    .catch(done);
};

/** Reuses the compressed form that the reply's `payload` caches, unless a plugin has replaced the body. */
function compressed({ payload }: FastifyReply, body: string | Buffer, encoding: Encoding): Promise<Buffer> {
  if (payload?.text === body) return payload.packed(encoding);
  return promisify(encoding === "gzip" ? gzip : deflate)(body);
}
