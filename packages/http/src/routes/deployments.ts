import { readOptions, readWrite, writeOptions } from "@steppe/api";
import { SteppeError, toJson } from "@steppe/model";
import type {
  DeploymentAllocHealthRequest,
  DeploymentPauseRequest,
  DeploymentPromoteRequest,
  DeploymentUpdateResponse,
  DeploymentWriteRequest,
  WriteOptions,
} from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import type { RegionServices } from "../needs.ts";
import { fixed, type Handler, type Resource } from "../resource.ts";
import { answerWrite } from "./write-reply.ts";

/** The action stands before the ID here. */
const action = (name: string, handler: Handler, methods: readonly string[]): Resource => ({
  path: `/v1/deployment/${name}/`,
  suffixes: [{ suffix: "", methods: Object.fromEntries(methods.map((method) => [method, handler])) }],
});

const put = (name: string, handler: Handler): Resource => action(name, handler, ["PUT", "POST"]);

export const deploymentResources: readonly Resource[] = [
  fixed("/v1/deployments", { GET: list }),
  action("allocations", allocations, ["GET"]),
  put("fail", fail),
  put(
    "pause",
    change<DeploymentPauseRequest>("DeploymentPauseRequest", (deployments, request, exchange) =>
      deployments.pause(request, exchange),
    ),
  ),
  put(
    "promote",
    change<DeploymentPromoteRequest>("DeploymentPromoteRequest", (deployments, request, exchange) =>
      deployments.promote(request, exchange),
    ),
  ),
  put(
    "unblock",
    change<DeploymentWriteRequest>("DeploymentWriteRequest", (deployments, request, exchange) =>
      deployments.unblock(request, exchange),
    ),
  ),
  put(
    "allocation-health",
    change<DeploymentAllocHealthRequest>("DeploymentAllocHealthRequest", (deployments, request, exchange) =>
      deployments.setAllocHealth(request, exchange),
    ),
  ),
  { path: "/v1/deployment/", suffixes: [{ suffix: "", methods: { GET: get } }] },
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Deployments, Meta } = await exchange.services(Query).deployments.list({ Query }, exchange);
  exchange.meta(Meta);
  return exchange.list("Deployment", Deployments);
}

async function get(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { deployments } = exchange.services(Query);
  const { Deployment, Meta } = await deployments.get({ Query, DeploymentID: id }, exchange);
  exchange.meta(Meta);
  if (Deployment === undefined) throw new SteppeError("not-found", "deployment not found");
  return exchange.json(toJson("Deployment", Deployment));
}

async function allocations(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { deployments } = exchange.services(Query);
  const { Allocations, Meta } = await deployments.allocations({ Query, DeploymentID: id }, exchange);
  exchange.meta(Meta);
  return exchange.list("AllocListStub", Allocations);
}

/** The body is ignored. */
async function fail(exchange: HttpExchange, id: string): Promise<void> {
  const Write = writeOptions(exchange);
  return answer(exchange, await exchange.services(Write).deployments.fail({ Write, DeploymentID: id }, exchange));
}

type Deployments = RegionServices["deployments"];

interface ChangeRequest {
  readonly Write: WriteOptions | undefined;
  readonly DeploymentID: string;
}

/** A change that a body describes; its ID must be the path's. `message`: the request's, whose fields the body has. */
function change<T extends ChangeRequest>(
  message: string,
  send: (deployments: Deployments, request: T, exchange: HttpExchange) => Promise<DeploymentUpdateResponse>,
): Handler {
  return async (exchange, id) => {
    const request = await readWrite<T>(exchange, message);
    if (request.DeploymentID === "") throw new SteppeError("invalid", "DeploymentID must be specified");
    if (request.DeploymentID !== id) throw new SteppeError("invalid", "Deployment ID does not match");
    return answer(exchange, await send(exchange.services(request.Write).deployments, request, exchange));
  };
}

function answer(exchange: HttpExchange, reply: DeploymentUpdateResponse): void | Promise<void> {
  const { EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion = null, Index } = reply;
  return answerWrite(exchange, Index, { EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion, Index });
}
