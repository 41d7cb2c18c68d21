import type { IncomingMessage } from "node:http";
import { type HttpReply, textReply } from "@steppe/api";
import { type Clock, HTTP_STATUS, SteppeError, timer } from "@steppe/model";
import type { FastifyInstance, FastifyReply } from "fastify";
import type { AppContext } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

/** How long a body that is too large is read on. */
const DISCARDING_MS = 10_000;

/** Answers an expected failure with its message, and any other with `internal error` and a line in the log. */
export function errors(app: FastifyInstance, { deps: { logger } }: AppContext): void {
  app.setErrorHandler(async (error, { method, url }, reply) => {
    const expected = error instanceof SteppeError ? refusal(error, reply) : clientError(error);
    if (reply.raw.destroyed) logger.debug({ err: error, method, url }, "client went away");
    else if (expected === undefined) logger.error({ err: error, method, url }, "request failed unexpectedly");
    // A header may be what is broken.
    if (expected === undefined) for (const name of Object.keys(reply.getHeaders())) reply.removeHeader(name);
    // Also if the client has gone: `onSend` hooks release what the request holds.
    await reply.answer(expected ?? textReply(500, "internal error"));
    return reply;
  });
}

/** Fastify and its plugins refuse a request with an error that has a status. */
function clientError(error: unknown): HttpReply | undefined {
  if (!(error instanceof Error && "statusCode" in error)) return undefined;
  const status = Number(error.statusCode);
  return status >= 400 && status < 500 ? textReply(status, error.message) : undefined;
}

function refusal({ code, message }: SteppeError, reply: FastifyReply): HttpReply {
  const { api, raw } = reply.request;
  const text = textReply(HTTP_STATUS[code], isUpgrade(reply) ? `failed to upgrade connection: ${message}` : message);
  if (code === "outcome-unknown") return { ...text, headers: { "Steppe-Outcome": "unknown" } };
  if (code !== "too-large" || api.isBodyRead) return text;
  const headers = { Connection: "close", "Content-Length": String(Buffer.byteLength(message)) };
  return { ...text, headers, body: whileDiscarding(message, raw, api.deps.clock) };
}

/**
 * Answers while the body still comes, and discards the rest of it for a while: otherwise a client that sends all of it
 * first would find its connection reset, and no answer.
 */
async function* whileDiscarding(message: string, request: IncomingMessage, clock: Clock): AsyncGenerator<string, void> {
  yield message;
  if (request.complete || request.readableEnded) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = timer(clock, DISCARDING_MS, resolve);
  request.once("end", resolve).once("close", resolve).resume();
  await promise;
  stop();
}
