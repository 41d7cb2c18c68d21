import { metaFields, readOptions, requiredBody, writeOptions } from "@steppe/api";
import { fromJson, SteppeError, toJson } from "@steppe/model";
import type { EvaluationDeleteRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Resource } from "../resource.ts";
import { answerWrite } from "./write-reply.ts";

export const evaluationResources: readonly Resource[] = [
  fixed("/v1/evaluations", { GET: list, DELETE: remove }),
  fixed("/v1/evaluations/count", { GET: count }),
  {
    path: "/v1/evaluation/",
    suffixes: [
      { suffix: "/allocations", methods: { GET: allocations } },
      { suffix: "", methods: { GET: get } },
    ],
  },
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const request = { Query, JobID: exchange.params.job ?? "", Status: exchange.params.status ?? "" };
  const { Evaluations, Meta } = await exchange.services(Query).evaluations.list(request, exchange);
  exchange.meta(Meta);
  return exchange.list("Evaluation", Evaluations);
}

async function count(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const request = { Query, JobID: "", Status: "" };
  const { Count, Meta } = await exchange.services(Query).evaluations.count(request, exchange);
  exchange.meta(Meta);
  return exchange.json(`{"Count":${Count},${metaFields(Meta)}}`);
}

async function remove(exchange: HttpExchange): Promise<void> {
  const message = "EvaluationDeleteRequest";
  const fields = await requiredBody(exchange);
  const { EvalIDs, Filter } = fromJson<EvaluationDeleteRequest>(message, fields, "EvalDeleteRequest");
  const Write = writeOptions(exchange, { message, fields });
  const { Count, Index } = await exchange.services(Write).evaluations.delete({ Write, EvalIDs, Filter }, exchange);
  return answerWrite(exchange, Index, { Count, Index });
}

async function get(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { evaluations } = exchange.services(Query);
  const Related = exchange.params.related === "true";
  const { Evaluation, Meta } = await evaluations.get({ Query, EvalID: id, Related }, exchange);
  exchange.meta(Meta);
  if (Evaluation === undefined) throw new SteppeError("not-found", "eval not found");
  return exchange.json(toJson("Evaluation", Evaluation));
}

async function allocations(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { evaluations } = exchange.services(Query);
  const { Allocations, Meta } = await evaluations.allocations({ Query, EvalID: id, Related: false }, exchange);
  exchange.meta(Meta);
  return exchange.list("AllocListStub", Allocations);
}
