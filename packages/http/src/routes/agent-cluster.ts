// Who this agent knows: joining, ejecting and the servers that a client talks to.

import { parseBool } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import type { HttpExchange } from "../http-exchange.ts";
import type { ClientControls, ServerControls } from "../needs.ts";
import { fixed, needing, put, type Resource } from "../resource.ts";

export const agentClusterResources: readonly Resource[] = [
  fixed("/v1/agent/join", put(needing("agent", ["write"], join))),
  fixed("/v1/agent/force-leave", put(needing("agent", ["write"], forceLeave))),
  fixed("/v1/agent/servers", {
    GET: needing("agent", ["read"], servers),
    ...put(needing("agent", ["write"], setServers)),
  }),
  fixed("/v1/agent/keyring/list", {
    GET: needing("agent", ["write"], keys),
    ...put(needing("agent", ["write"], keys)),
  }),
  ...["install", "use", "remove"].map((action) =>
    fixed(`/v1/agent/keyring/${action}`, { ...put(noKeyring), DELETE: noKeyring }),
  ),
];

async function join(exchange: HttpExchange): Promise<void> {
  const server = serverOf(exchange);
  const addresses = exchange.all("address");
  if (addresses.length === 0) throw new SteppeError("invalid", "missing address to join");
  const { joined, error } = await server.join(addresses);
  return exchange.json(JSON.stringify({ num_joined: joined, error }));
}

function forceLeave(exchange: HttpExchange): void | Promise<void> {
  const server = serverOf(exchange);
  const { node = "", prune = "" } = exchange.params;
  if (node === "") throw new SteppeError("invalid", "missing node to force leave");
  const isPrune = prune === "" ? false : parseBool(prune);
  if (isPrune === undefined) throw new SteppeError("invalid", "invalid prune value");
  server.forceLeave(node, isPrune);
  return exchange.empty();
}

function servers(exchange: HttpExchange): void | Promise<void> {
  return exchange.json(JSON.stringify(clientOf(exchange).servers().toSorted()));
}

function setServers(exchange: HttpExchange): void | Promise<void> {
  const client = clientOf(exchange);
  const addresses = exchange.all("address");
  if (addresses.length === 0) throw new SteppeError("invalid", "missing server address");
  client.setServers(addresses);
  return exchange.empty();
}

/** Gossip has keys in Nomad. There is none here, and so no key. */
async function keys(exchange: HttpExchange): Promise<void> {
  await exchange.needs.learnMembers(exchange);
  return exchange.json(JSON.stringify({ Messages: {}, Keys: {}, NumNodes: exchange.needs.members().length }));
}

function noKeyring(): never {
  const text = "keyring is empty: servers do not gossip, they talk over NATS and gRPC; see the nats and tls blocks";
  throw new SteppeError("refused", text);
}

/** An agent that is not what is asked for says so as Nomad does. */
function serverOf(exchange: HttpExchange): ServerControls {
  const server = exchange.needs.controls.server();
  if (server === undefined) throw new SteppeError("unserved", "Invalid method");
  return server;
}

function clientOf(exchange: HttpExchange): ClientControls {
  const client = exchange.needs.controls.client();
  if (client === undefined) throw new SteppeError("unserved", "Invalid method");
  return client;
}
