import type { IncomingMessage } from "node:http";
import { type HttpReply, textReply } from "@steppe/api";
import { timer } from "@steppe/concurrency";
import { type Clock, HTTP_STATUS, RETRY_AFTER_MS, SteppeError } from "@steppe/model";
import type { FastifyInstance, FastifyReply } from "fastify";
import type { AppContext } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

/** How long the rest of an oversized request body is read and discarded. */
const DISCARDING_MS = 10_000;

/** Answers an expected failure with its message, and any other with `internal error` and a line in the log. */
export function errors(app: FastifyInstance, { deps: { logger } }: AppContext): void {
  app.setErrorHandler(async (error, { method, url, api }, reply) => {
    const expected = error instanceof SteppeError ? refusal(error, reply) : clientError(error);
    if (api.isClientGone) logger.debug({ err: error, method, url }, "client went away");
    else if (expected === undefined) logger.error({ err: error, method, url }, "request failed unexpectedly");
    // Drop all response headers, because an invalid header may have caused the error.
    if (expected === undefined) for (const name of Object.keys(reply.getHeaders())) reply.removeHeader(name);
    // Respond even if the client has disconnected, because `onSend` hooks release the request's resources.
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
  // Several codes share a status.
  api.replyHeaders["Steppe-Error-Code"] = code;
  const text = textReply(HTTP_STATUS[code], isUpgrade(reply) ? `failed to upgrade connection: ${message}` : message);
  if (code === "outcome-unknown") return { ...text, headers: { "Steppe-Outcome": "unknown" } };
  if (code === "overloaded") return { ...text, headers: { "Retry-After": String(RETRY_AFTER_MS / 1000) } };
  if (code !== "too-large" || api.isBodyRead) return text;
  const headers = { Connection: "close", "Content-Length": String(Buffer.byteLength(message)) };
  return { ...text, headers, body: whileDiscarding(message, raw, api.deps.clock) };
}

/**
 * Sends the response while the request body is still arriving, then discards the rest for a limited time. Otherwise a
 * client that sends its whole body before reading would see a connection reset instead of the response.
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
