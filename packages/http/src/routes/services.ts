import { Payload, readOptions, writeOptions } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import type { ServiceRegistrationsResponse, ServiceStub } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Resource } from "../resource.ts";

export const serviceResources: readonly Resource[] = [
  fixed("/v1/services", { GET: list }),
  { path: "/v1/service/", suffixes: [{ suffix: "", methods: { GET: registrations, DELETE: deregister } }] },
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { services } = exchange.services(Query);
  const { Services, Meta } = await services.list({ Query }, exchange);
  exchange.meta(Meta);
  return exchange.json(JSON.stringify(byNamespace(Services, Meta?.Regions?.OfRows)));
}

interface ServicesOfNamespace {
  readonly Region?: string | undefined;
  readonly Namespace: string;
  readonly Services: object[];
}

/** The API lists namespaces, and in each its services; of all regions, those of each region. */
function byNamespace(stubs: readonly ServiceStub[], regions: readonly string[] = []): ServicesOfNamespace[] {
  const namespaces = new Map<string, ServicesOfNamespace>();
  for (const [i, { Namespace, ServiceName, Tags }] of stubs.entries()) {
    const key = `${regions[i]}/${Namespace}`;
    const known = namespaces.get(key) ?? { Region: regions[i], Namespace, Services: [] };
    known.Services.push({ ServiceName, Tags });
    namespaces.set(key, known);
  }
  return [...namespaces.values()];
}

export async function servicesOfJob(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { services } = exchange.services(Query);
  return answerOwned(exchange, await services.ofJob({ Query, JobID: id }, exchange), "job not found");
}

export async function servicesOfAllocation(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { services } = exchange.services(Query);
  return answerOwned(exchange, await services.ofAllocation({ Query, AllocID: id }, exchange), "alloc not found");
}

function answerOwned(
  exchange: HttpExchange,
  { Registrations, Meta, Found }: ServiceRegistrationsResponse,
  absent: string,
): void | Promise<void> {
  exchange.meta(Meta);
  if (!Found) throw new SteppeError("not-found", absent);
  return exchange.list("ServiceRegistration", Registrations);
}

async function registrations(exchange: HttpExchange, name: string): Promise<void> {
  const Query = readOptions(exchange);
  const { services } = exchange.services(Query);
  const request = { Query, ServiceName: name, Choose: exchange.params.choose ?? "" };
  const { Registrations, Meta } = await services.get(request, exchange);
  exchange.meta(Meta);
  return exchange.list("ServiceRegistration", Registrations);
}

/** `/v1/service/<name>/<id>`: the ID says it all. */
async function deregister(exchange: HttpExchange, rest: string): Promise<void> {
  const slash = rest.indexOf("/");
  const ID = slash < 0 ? "" : rest.slice(slash + 1);
  if (ID === "") throw new SteppeError("invalid", "missing service name or ID: /v1/service/<name>/<id>");
  const Write = writeOptions(exchange);
  const { Index } = await exchange.services(Write).services.deregister({ Write, ID }, exchange);
  exchange.header("X-Nomad-Index", String(Index));
  return exchange.send(200, "application/json", new Payload(""));
}
