import {
  allocationJson,
  boolField,
  boolParam,
  type Fields,
  mapField,
  objectField,
  parseBool,
  readOptions,
  requiredBody,
  stringField,
  writeOptions,
} from "@steppe/api";
import { fromJson, own, SteppeError, toJson } from "@steppe/model";
import type { DrainSpec, NodeWriteResponse } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put, type Resource } from "../resource.ts";
import { nodePoolResources } from "./node-pools.ts";
import { answerWrite, UNFILLED } from "./write-reply.ts";

export const nodeResources: readonly Resource[] = [
  fixed("/v1/nodes", { GET: list }),
  // Node pools live below the same prefix and are no nodes.
  ...nodePoolResources,
  {
    path: "/v1/node/",
    suffixes: [
      { suffix: "/allocations", methods: { GET: allocations } },
      { suffix: "/evaluate", methods: put(evaluateNode) },
      { suffix: "/drain", methods: put(drainNode) },
      { suffix: "/eligibility", methods: put(setEligibility) },
      { suffix: "/purge", methods: put(purgeNode) },
      { suffix: "", methods: { GET: get } },
    ],
  },
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { params } = exchange;
  const request = { Query, Resources: boolParam(params, "resources"), OS: boolParam(params, "os") };
  const { Nodes, Meta } = await exchange.services(Query).nodes.list(request, exchange);
  exchange.meta(Meta);
  return exchange.list("NodeListStub", Nodes);
}

async function get(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Node, Meta } = await exchange.services(Query).nodes.get({ Query, NodeID: id }, exchange);
  exchange.meta(Meta);
  if (Node === undefined) throw new SteppeError("not-found", "node not found");
  return exchange.json(toJson("Node", Node));
}

async function allocations(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Allocations, Meta } = await exchange.services(Query).nodes.allocations({ Query, NodeID: id }, exchange);
  exchange.meta(Meta);
  return exchange.json(`[${Allocations.map(allocationJson).join(",")}]`);
}

/** Begins a drain, or ends one when no DrainSpec is given. Clients before 0.8 say `?enable=` and send no body. */
async function drainNode(exchange: HttpExchange, id: string): Promise<void> {
  const message = "NodeUpdateDrainRequest";
  const { enable = "" } = exchange.params;
  const fields = enable === "" ? await requiredBody(exchange) : { DrainSpec: olderSpec(enable) };
  const given = objectOrUndefined(message, fields, "DrainSpec");
  const Write = writeOptions(exchange, { message, fields });
  const request = {
    Write,
    NodeID: id,
    DrainSpec: given && fromJson<DrainSpec>("DrainSpec", given, `${message}.DrainSpec`),
    MarkEligible: boolField(message, fields, "MarkEligible"),
    Meta: mapField(message, fields, "Meta"),
  };
  return answer(exchange, await exchange.services(Write).nodes.drain(request, exchange));
}

/** The older drain stopped everything at once. */
function olderSpec(enable: string): Fields | null {
  const enabled = parseBool(enable);
  if (enabled === undefined) throw new SteppeError("invalid", "invalid enable value");
  return enabled ? { Deadline: -1e9 } : null;
}

async function setEligibility(exchange: HttpExchange, id: string): Promise<void> {
  const message = "NodeUpdateEligibilityRequest";
  const fields = await requiredBody(exchange);
  const Write = writeOptions(exchange, { message, fields });
  const Eligibility = stringField(message, fields, "Eligibility");
  return answer(
    exchange,
    await exchange.services(Write).nodes.eligibility({ Write, NodeID: id, Eligibility }, exchange),
  );
}

/** Makes the jobs that the node concerns look at it again. The body is ignored. */
export async function evaluateNode(exchange: HttpExchange, id: string): Promise<void> {
  const Write = writeOptions(exchange);
  return answer(exchange, await exchange.services(Write).nodes.evaluate({ Write, NodeID: id }, exchange));
}

/** Forgets a node; what ran there is lost. The body is ignored. */
async function purgeNode(exchange: HttpExchange, id: string): Promise<void> {
  const Write = writeOptions(exchange);
  return answer(exchange, await exchange.services(Write).nodes.purge({ Write, NodeID: id }, exchange));
}

function objectOrUndefined(message: string, fields: Fields, name: string): Fields | undefined {
  const isGiven = Object.keys(fields).some(
    (key) => key.toLowerCase() === name.toLowerCase() && own(fields, key) !== null,
  );
  return isGiven ? objectField(message, fields, name) : undefined;
}

function answer(exchange: HttpExchange, reply: NodeWriteResponse): void | Promise<void> {
  const { EvalIDs, EvalCreateIndex, NodeModifyIndex, Index } = reply;
  const evalIds = EvalIDs.length === 0 ? null : EvalIDs;
  return answerWrite(exchange, Index, { EvalIDs: evalIds, EvalCreateIndex, NodeModifyIndex, Index, ...UNFILLED });
}
