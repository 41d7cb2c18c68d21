import { metaFields, readOptions, requiredBody, stringField } from "@steppe/api";
import { fromJson, toJson } from "@steppe/model";
import type { QueryMeta, SearchRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put, type Resource } from "../resource.ts";

export const searchResources: readonly Resource[] = [
  fixed(
    "/v1/search",
    put((exchange) => search(exchange, "Prefix")),
  ),
  fixed(
    "/v1/search/fuzzy",
    put((exchange) => search(exchange, "Text")),
  ),
];

/** `field`: what the body calls the text to look for. It may carry what other reads have as parameters. */
async function search(exchange: HttpExchange, field: "Prefix" | "Text"): Promise<void> {
  const fields = await requiredBody(exchange);
  const { Context } = fromJson<SearchRequest>("SearchRequest", fields);
  const message = "SearchRequest";
  const Query = readOptions(exchange, { message, fields });
  const service = exchange.services(Query).search;
  const request = { Query, Text: stringField(message, fields, field), Context };
  if (field === "Prefix") return answer(exchange, "SearchResponse", await service.prefix(request, exchange));
  return answer(exchange, "FuzzySearchResponse", await service.fuzzy(request, exchange));
}

function answer(
  exchange: HttpExchange,
  message: string,
  reply: { readonly Meta: QueryMeta | undefined },
): void | Promise<void> {
  exchange.meta(reply.Meta);
  // The API shows maps that hold nothing as empty ones here.
  const { Matches, Truncations, Regions } = JSON.parse(toJson(message, { ...reply, Meta: undefined }));
  const ofAll = reply.Meta?.Regions && { Regions: Regions ?? {} };
  const body = JSON.stringify({ Matches: Matches ?? {}, Truncations: Truncations ?? {}, ...ofAll });
  return exchange.json(`${body.slice(0, -1)},${metaFields(reply.Meta)}}`);
}
