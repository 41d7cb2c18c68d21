import { readOptions, requiredBody, writeOptions } from "@steppe/api";
import { fromJson, SteppeError, toJson } from "@steppe/model";
import { PreemptionConfig, type SchedulerConfiguration } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put, type Resource } from "../resource.ts";
import { answerWrite } from "./write-reply.ts";

const MESSAGE = "SchedulerConfiguration";

export const operatorResources: readonly Resource[] = [
  fixed("/v1/operator/scheduler/configuration", { GET: get, PUT: set, POST: set }),
];

async function get(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { operator } = exchange.services(Query);
  const { SchedulerConfig, Meta } = await operator.getSchedulerConfiguration({ Query }, exchange);
  exchange.meta(Meta);
  const config = toJson(MESSAGE, SchedulerConfig ?? {});
  const index = Meta?.Index ?? 0;
  const contact = Math.floor((Meta?.LastContact ?? 0) / 1e6);
  const meta = `"Index":${index},"LastContact":${contact},"KnownLeader":${Meta?.KnownLeader ?? false},"NextToken":""`;
  return exchange.json(`{"SchedulerConfig":${config},${meta}}`);
}

/** With `?cas=` only where the configuration's ModifyIndex is that number; `Updated` says whether it was. */
async function set(exchange: HttpExchange): Promise<void> {
  const Config = fromJson<SchedulerConfiguration>(MESSAGE, await requiredBody(exchange), MESSAGE);
  Config.PreemptionConfig ??= PreemptionConfig.create();
  const { params } = exchange;
  const Write = writeOptions(exchange);
  const { operator } = exchange.services(Write);
  const request = { Write, Config, CheckIndex: params.cas !== undefined, ModifyIndex: casOf(params.cas) };
  const { Updated, Index } = await operator.setSchedulerConfiguration(request, exchange);
  return answerWrite(exchange, Index, { Updated, Index });
}

export function casOf(text: string | undefined): number {
  if (text === undefined) return 0;
  if (/^\d+$/.test(text) && Number(text) < 2 ** 64) return Number(text);
  throw new SteppeError("invalid", `Error parsing cas value: ${JSON.stringify(text)} is not an index`);
}

export const operatorResourcesWithoutBacking: readonly Resource[] = [
  fixed("/v1/operator/license", { GET: (exchange) => exchange.noContent(), ...put(refuse) }),
  fixed("/v1/operator/utilization", { GET: refuse, ...put(refuse) }),
  fixed("/v1/operator/upgrade-check/vault-workload-identity", { GET: upgradeCheck }),
];

function refuse(): never {
  throw new SteppeError("unserved", "Nomad Enterprise only endpoint");
}

/** Nothing here ever had tokens of the kind that Nomad is to be upgraded from. */
function upgradeCheck(exchange: HttpExchange): void | Promise<void> {
  return exchange.json(JSON.stringify({ JobsWithoutVaultBlock: [], OutdatedNodes: [], VaultTokens: [] }));
}
