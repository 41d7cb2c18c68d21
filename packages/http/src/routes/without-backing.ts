// Routes for features that Steppe lacks. They respond like a Nomad cluster that does not use those features.
import { type Described, type HttpReply, metaHeaders, READ_HEADERS, type Returns, readOptions } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import { ANY, json, type RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";

const NO_ROWS: Returns = { json: { list: "struct" } };
const NONE: Described = [{ list: "struct" }, "Always empty."];

export const routesWithoutBacking: readonly AgentRoute[] = [
  {
    route: "GET /v1/volumes/claims",
    summary: "List volume claims: always empty",
    returns: NO_ROWS,
    headers: READ_HEADERS,
    access: "delegated",
    handle: nothing,
  },
  {
    route: "GET /v1/plugins",
    summary: "List CSI plugins: always empty",
    returns: NO_ROWS,
    headers: READ_HEADERS,
    access: "delegated",
    handle: nothing,
  },
  refusing("PUT|POST /v1/volumes", "refused", "CSI volumes are not supported by this version"),
  refusing("GET /v1/volumes/external", "refused", "missing plugin ID"),
  refusing(`${ANY} /v1/volumes/snapshot`, "refused", "missing plugin ID"),
  refusing("DELETE /v1/volumes/claim/{id}", "not-found", "volume claim not found"),
  refusing(`${ANY} /v1/volume/csi/{id}`, "not-found", "volume not found"),
  ...["GET /v1/client/identity", "PUT|POST /v1/client/identity/renew"].map((route) =>
    refusing(route, "unserved", "nodes have no identity token: they authenticate by their secret ID"),
  ),
  refusing("GET /v1/plugin/csi/{id}", "not-found", "plugin not found"),
  ...[
    ...["sentinel/policies", "sentinel/policy/{id}"],
    ...["quotas", "quota", "quota/{id}", "quota-usages"],
    ...["recommendations", "recommendations/apply", "recommendation", "recommendation/{id}"],
  ].map((name) => enterprise(`${ANY} /v1/${name}`)),
  enterprise("GET|PUT|POST /v1/operator/utilization"),
  enterprise("PUT|POST /v1/operator/license"),
  {
    route: "GET /v1/operator/license",
    summary: "Read the license: always empty",
    returns: { status: 204 },
    access: "public",
    handle: () => ({ status: 204, body: "" }),
  },
  {
    route: "GET /v1/operator/upgrade-check/vault-workload-identity",
    summary: "List uses of legacy Vault tokens: always empty",
    returns: { json: { fields: { JobsWithoutVaultBlock: NONE, OutdatedNodes: NONE, VaultTokens: NONE } } },
    access: "public",
    handle: () => json({ JobsWithoutVaultBlock: [], OutdatedNodes: [], VaultTokens: [] }),
  },
];

export function refusing(route: string, code: SteppeError["code"], text: string): AgentRoute {
  const handle = () => Promise.reject(new SteppeError(code, text));
  return { route, summary: `Always fails: ${text}`, returns: false, access: "public", handle };
}

function enterprise(route: string): AgentRoute {
  return refusing(route, "unserved", "Nomad Enterprise only endpoint");
}

/** Returns an empty list, with the same index headers as a real read. */
async function nothing(request: RouteRequest): Promise<HttpReply> {
  // Make a real read, so that an unknown region gives an error and the headers are accurate.
  const Query = { ...readOptions(request), Filter: "" };
  const { Meta } = await request.deps.services.namespaces.list({ Query }, request);
  return { headers: Meta === undefined ? {} : metaHeaders({ ...Meta, NextToken: "" }), body: "[]" };
}
