import { readOptions, requiredBody, writeOptions } from "@steppe/api";
import { fromJson, SteppeError, toJson } from "@steppe/model";
import type { Namespace } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Handler, put, type Resource } from "../resource.ts";
import { answerIndex } from "./write-reply.ts";

export const namespaceResources: readonly Resource[] = [
  fixed("/v1/namespaces", { GET: list }),
  fixed("/v1/namespace", put(upsert)),
  {
    path: "/v1/namespace/",
    suffixes: [
      {
        suffix: "",
        methods: { GET: named(get), ...put(named(upsert)), DELETE: named(remove) },
      },
    ],
  },
];

function named(handler: Handler): Handler {
  return (exchange, name) => {
    if (name === "") throw new SteppeError("invalid", "Missing Namespace Name");
    return handler(exchange, name);
  };
}

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Namespaces, Meta } = await exchange.services(Query).namespaces.list({ Query }, exchange);
  exchange.meta(Meta);
  return exchange.list("Namespace", Namespaces);
}

async function get(exchange: HttpExchange, Name: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Namespace, Meta } = await exchange.services(Query).namespaces.get({ Query, Name }, exchange);
  exchange.meta(Meta);
  if (Namespace === undefined) throw new SteppeError("not-found", "Namespace not found");
  return exchange.json(toJson("Namespace", Namespace));
}

/** `name` is the path's; empty when the path names none. */
async function upsert(exchange: HttpExchange, name: string): Promise<void> {
  const namespace = fromJson<Namespace>("Namespace", await requiredBody(exchange));
  if (name !== "" && namespace.Name !== name) {
    throw new SteppeError("invalid", "Namespace name does not match request path");
  }
  const Write = writeOptions(exchange);
  return answerIndex(
    exchange,
    await exchange.services(Write).namespaces.upsert({ Write, Namespaces: [namespace] }, exchange),
  );
}

async function remove(exchange: HttpExchange, name: string): Promise<void> {
  const Write = writeOptions(exchange);
  return answerIndex(exchange, await exchange.services(Write).namespaces.delete({ Write, Names: [name] }, exchange));
}
