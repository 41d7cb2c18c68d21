import { readOptions, writeOptions } from "@steppe/api";
import { SteppeError, toJson } from "@steppe/model";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Resource } from "../resource.ts";
import { answerIndex } from "./write-reply.ts";

/** Writes that a region keeps for others. */
export const queuedWriteResources: readonly Resource[] = [
  fixed("/v1/queued-writes", { GET: list }),
  { path: "/v1/queued-write/", suffixes: [{ suffix: "", methods: { GET: get, DELETE: remove } }] },
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Writes, Meta } = await exchange.services(Query).federation.queuedWrites({ Query, ID: "" }, exchange);
  exchange.meta(Meta);
  return exchange.list("QueuedWrite", Writes);
}

async function get(exchange: HttpExchange, ID: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Writes, Meta } = await exchange.services(Query).federation.queuedWrites({ Query, ID }, exchange);
  exchange.meta(Meta);
  const [write] = ID === "" ? [] : Writes;
  if (write === undefined) throw new SteppeError("not-found", "queued write not found");
  return exchange.json(toJson("QueuedWrite", write));
}

async function remove(exchange: HttpExchange, ID: string): Promise<void> {
  const Write = writeOptions(exchange);
  return answerIndex(exchange, await exchange.services(Write).federation.removeQueuedWrite({ Write, ID }, exchange));
}
