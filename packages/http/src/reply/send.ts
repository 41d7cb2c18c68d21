// Turns what a route returns into a call of `reply.send`.
import { setImmediate as nextTurn } from "node:timers/promises";
import { CHUNK_LENGTH, chooseEncoding, type HttpReply, type JsonList, Payload } from "@steppe/api";
import type { FastifyInstance, FastifyReply } from "fastify";
import type { AppContext } from "../request.ts";
import { indented } from "./indent.ts";
import { jsonChunks, ListTexts } from "./list-texts.ts";
import { sendStream, write } from "./stream.ts";

declare module "fastify" {
  interface FastifyReply {
    /** Sends a route's response. Rejects if a stream fails before its first chunk. */
    answer(answer: HttpReply): void | Promise<void>;
    /** Holds the text given to `send`, and caches its compressed forms. */
    payload: Payload | undefined;
  }
}

/** A list of at most this many rows and characters is sent whole instead of streamed. */
const SHORT_LIST = { rows: 256, length: 4 * CHUNK_LENGTH };

export function replies(app: FastifyInstance, { deps }: AppContext): void {
  const lists = new ListTexts(deps.clock);
  app.decorateReply("payload");
  app.decorateReply("answer", function (answer) {
    return send(this, answer, lists);
  });
}

function send(reply: FastifyReply, answer: HttpReply, lists: ListTexts): void | Promise<void> {
  const { body } = answer;
  const { pretty = "0" } = reply.request.api.params;
  const isPretty = pretty !== "0" && answer.type === undefined && (answer.status ?? 200) === 200;
  if (typeof body === "string") return sendWhole(reply, answer, new Payload(body), isPretty);
  if (body instanceof Payload) return sendWhole(reply, answer, body, isPretty);
  if (Symbol.asyncIterator in body) return sendChunks(reply, answer, body);
  const short = "rows" in body && shortPayload(body);
  if (short) return sendWhole(reply, answer, short, isPretty);
  checkRoom(reply);
  if ("rows" in body && !isPretty) return sendLongList(withHead(reply, answer), body, lists);
  const chunks = "rows" in body ? jsonChunks(body.rows, body.toJson) : body;
  return sendChunks(reply, answer, inTurns(isPretty ? indented(chunks) : chunks));
}

/** A long reply holds its memory until the client has read it. A write has taken effect, so its reply is always sent. */
function checkRoom({ request }: FastifyReply): void {
  if (request.method === "GET") request.api.deps.heap?.check("response");
}

function withHead(reply: FastifyReply, { status = 200, type = "application/json", headers }: HttpReply): FastifyReply {
  reply.code(status).type(type);
  return headers === undefined ? reply : reply.headers(headers);
}

function sendWhole(reply: FastifyReply, answer: HttpReply, given: Payload, isPretty: boolean): void {
  if (given.bytes > SHORT_LIST.length) checkRoom(reply);
  const isIndented = isPretty && given.bytes > 0;
  reply.payload = isIndented ? new Payload(`${JSON.stringify(JSON.parse(given.text), null, 4)}\n`) : given;
  // Without a serializer fastify adds a charset to `application/json`.
  withHead(reply, answer).serializer(String).send(reply.payload.text);
}

const listPayloads = new WeakMap<readonly unknown[], Payload | false>();

/**
 * The JSON of a short list, or false. It is cached for as long as the rows array lives, so clients that blocked on the
 * same list share it.
 */
function shortPayload(list: JsonList): Payload | false {
  if (list.rows.length > SHORT_LIST.rows) return false;
  const payload = listPayloads.get(list.rows) ?? serializeIfShort(list);
  listPayloads.set(list.rows, payload);
  return payload;
}

function serializeIfShort({ rows, toJson }: JsonList): Payload | false {
  let text = "";
  for (const chunk of jsonChunks(rows, toJson)) {
    text += chunk;
    if (text.length > SHORT_LIST.length) return false;
  }
  return new Payload(text);
}

async function sendLongList(reply: FastifyReply, { rows, toJson }: JsonList, lists: ListTexts): Promise<void> {
  // Even the headers wait in the queue of work on long lists: setting up a thousand streams at once takes over 100 ms.
  await lists.turn();
  const encoding = chooseEncoding(reply.request.headers["accept-encoding"]);
  if (encoding !== undefined) reply.header("content-encoding", encoding);
  await sendStream(reply, async (body) => {
    const text = lists.open(rows, toJson, encoding);
    try {
      for (let n = 0; !body.destroyed; n++) {
        const chunk = await lists.chunk(text, n);
        if (chunk === undefined) break;
        await lists.send(() => write(body, chunk));
      }
    } finally {
      lists.close(text);
    }
  });
}

async function sendChunks(
  reply: FastifyReply,
  answer: HttpReply,
  chunks: AsyncIterable<string | Uint8Array>,
): Promise<void> {
  const iterator = chunks[Symbol.asyncIterator]();
  // Get the first chunk before sending the headers, so that an early failure can still set the status.
  let next = await iterator.next();
  try {
    await sendStream(withHead(reply, answer), async (body) => {
      for (; next.done !== true && !body.destroyed; next = await iterator.next()) await write(body, next.value);
    });
  } finally {
    await iterator.return?.();
  }
}

/** Yields to the event loop between chunks, so that other requests are served. */
async function* inTurns(chunks: Iterable<string | Uint8Array>): AsyncGenerator<string | Uint8Array, void> {
  for (const chunk of chunks) {
    yield chunk;
    await nextTurn();
  }
}
