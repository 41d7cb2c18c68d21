// Fingerprints the Consul agent and the Vault server that a node is configured with.

import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { Node } from "@steppe/proto";
import * as v from "valibot";
import type { ConsulApi } from "../consul/consul-api.ts";
import * as is from "../shape.ts";
import type { VaultApi } from "../vault/vault-api.ts";

type Attributes = Readonly<Record<string, string>>;

const RETRY_MS = 15_000;
/** If Consul or Vault has not responded by this timeout, the node registers without its attributes. */
const FIRST_RESPONSE_MS = 3_000;

const CONSUL_SELF = is.object({
  Config: is.object({
    Version: is.name,
    Revision: v.nullish(is.name),
    Datacenter: is.name,
    NodeName: v.nullish(is.name),
    Server: v.boolean(),
  }),
});

/**
 * Adds the attributes of Consul and Vault to `node`, retrying each until it responds. Resolves after the first
 * attempts, and calls `changed` for attributes that arrive later.
 */
export async function watchNeighbours(
  node: Node,
  { consul, vault }: { readonly consul: ConsulApi | undefined; readonly vault: VaultApi | undefined },
  changed: () => void,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let begun = false;
  const follow = async (ask: () => Promise<Attributes>, answered: () => void) => {
    while (!signal.aborted) {
      const found = await ask().catch(() => undefined);
      if (found !== undefined) node.Attributes = { ...node.Attributes, ...found };
      answered();
      if (found !== undefined && begun) changed();
      if (found !== undefined) return;
      await pause(clock, RETRY_MS, signal);
    }
  };
  const asked = [consul && (() => consulAttributes(consul, signal)), vault && (() => vaultAttributes(vault, signal))];
  const first = asked.flatMap((ask) => {
    if (ask === undefined) return [];
    const { promise, resolve } = Promise.withResolvers<void>();
    void follow(ask, resolve);
    return [promise];
  });
  if (first.length === 0) return;
  const waited = new AbortController();
  await Promise.race([Promise.all(first), clock.after(FIRST_RESPONSE_MS, waited.signal).catch(() => undefined)]);
  waited.abort();
  begun = true;
}

async function consulAttributes(consul: ConsulApi, signal: AbortSignal): Promise<Attributes> {
  const { body } = await consul.call("GET", "/v1/agent/self", CONSUL_SELF, { signal });
  const { Version: version, Revision, Datacenter, NodeName, Server } = body.Config;
  return {
    "consul.version": version,
    "consul.revision": Revision ?? "",
    "consul.datacenter": Datacenter,
    "consul.server": String(Server),
    "consul.sku": version.includes("ent") ? "ent" : "oss",
    "unique.consul.name": NodeName ?? "",
  };
}

async function vaultAttributes(vault: VaultApi, signal: AbortSignal): Promise<Attributes> {
  const { version, clusterId, clusterName } = await vault.status(signal);
  return {
    "vault.accessible": "true",
    "vault.version": version,
    "vault.cluster_id": clusterId,
    "vault.cluster_name": clusterName,
  };
}
