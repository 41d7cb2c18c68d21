import { Payload, targetOf, writeOptions } from "@steppe/api";
import { StatusRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { openApiDocument } from "../openapi/document.ts";
import { fixed, type Resource } from "../resource.ts";
import { answerIndex } from "./write-reply.ts";

export const statusResources: readonly Resource[] = [
  fixed("/", { GET: (exchange) => exchange.redirect(307, "/ui/") }),
  fixed("/v1/regions", { GET: regions }),
  fixed("/v1/status/leader", { GET: leader }),
  fixed("/v1/status/peers", { GET: peers }),
  fixed("/v1/status/summary", { GET: summary }),
];

async function regions(exchange: HttpExchange): Promise<void> {
  const { needs } = exchange;
  await needs.learnMembers(exchange);
  return exchange.json(JSON.stringify(needs.regions().toSorted()));
}

async function leader(exchange: HttpExchange): Promise<void> {
  const target = targetOf(exchange);
  const request = StatusRequest.create({ Region: target.Region });
  const { Address } = await exchange.services(target).status.leader(request, exchange);
  return exchange.json(JSON.stringify(Address));
}

async function peers(exchange: HttpExchange): Promise<void> {
  const target = targetOf(exchange);
  const request = StatusRequest.create({ Region: target.Region });
  const { Addresses } = await exchange.services(target).status.peers(request, exchange);
  return exchange.json(JSON.stringify(Addresses));
}

async function summary(exchange: HttpExchange): Promise<void> {
  const target = targetOf(exchange);
  const request = StatusRequest.create({ Region: target.Region });
  return exchange.json(JSON.stringify(await exchange.services(target).status.summary(request, exchange)));
}

export const systemResources: readonly Resource[] = [
  fixed("/v1/system/gc", { PUT: collect }),
  fixed("/v1/system/reconcile/summaries", { PUT: reconcile }),
];

/** The body is ignored. */
async function collect(exchange: HttpExchange): Promise<void> {
  const Write = writeOptions(exchange);
  return answerIndex(exchange, await exchange.services(Write).system.garbageCollect({ Write }, exchange));
}

/** The body is ignored. */
async function reconcile(exchange: HttpExchange): Promise<void> {
  const Write = writeOptions(exchange);
  return answerIndex(exchange, await exchange.services(Write).system.reconcileSummaries({ Write }, exchange));
}

/** The description of these routes, made when it is first asked for. */
export function openApiResource(routes: () => readonly Resource[]): Resource {
  let made: Payload | undefined;
  return fixed("/v1/openapi.json", {
    GET: (exchange) => {
      made ??= new Payload(JSON.stringify(openApiDocument(routes(), exchange.needs.controls.version)));
      return exchange.json(made);
    },
  });
}
