// Calls every HTTP route as four kinds of caller. `rules.test.ts` checks the minimum permission of each method.

import { openGuardedRegion } from "@steppe/agent/internal";
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { afterAll, expect, test } from "vitest";

/** Routes that need no token. They return public data, or only the caller's own objects. */
const OPEN = [
  "GET /",
  "GET /v1/acl/auth-methods",
  "GET /v1/acl/policies",
  "GET /v1/acl/policy/self",
  "GET /v1/acl/roles",
  "GET /v1/acl/token/self",
  "GET /v1/agent/health",
  "GET /v1/metrics",
  "GET /v1/namespaces",
  "GET /v1/node/pools",
  "GET /v1/openapi.json",
  "GET /v1/operator/license",
  "GET /v1/operator/upgrade-check/vault-workload-identity",
  "GET /v1/plugins",
  "GET /v1/regions",
  "GET /v1/status/leader",
  "GET /v1/status/peers",
  "GET /v1/vars",
  "GET /v1/volumes",
  "GET /v1/volumes/claims",
  "PUT /v1/search",
];

/** Routes that any permission is enough for. */
const OVERVIEWS = [
  "GET /v1/operator/regions",
  "GET /v1/queued-writes",
  "GET /v1/status/scheduling",
  "GET /v1/status/summary",
];

const EVERY_RIGHT = `
  namespace "*" {
    policy = "write"
    capabilities = ["host-volume-write"]
    variables { path "*" { capabilities = ["read", "write", "destroy"] } }
  }
  node_pool "*" { policy = "write" }
  agent { policy = "write" }
  node { policy = "write" }
  operator { policy = "write" }
  plugin { policy = "read" }`;

/** Routes that require a management token, whatever the policy. */
const MANAGEMENT = [
  "DELETE /v1/acl/auth-method/{id}",
  "DELETE /v1/acl/binding-rule/{id}",
  "DELETE /v1/acl/policy/{id}",
  "DELETE /v1/acl/role/{id}",
  "DELETE /v1/acl/token/{id}",
  "DELETE /v1/evaluations",
  "DELETE /v1/join-token/{id}",
  "DELETE /v1/machine/{id}",
  "DELETE /v1/namespace/{id}",
  "DELETE /v1/operator/raft/peer",
  "GET /v1/acl/auth-method/{id}",
  "GET /v1/acl/binding-rule/{id}",
  "GET /v1/acl/binding-rules",
  "GET /v1/acl/policy/{id}",
  "GET /v1/acl/replication",
  "GET /v1/acl/role/name/{id}",
  "GET /v1/acl/role/{id}",
  "GET /v1/acl/token/{id}",
  "GET /v1/acl/tokens",
  "GET /v1/client/allocation/{id}/snapshot",
  "GET /v1/event/stream",
  "GET /v1/join-tokens",
  "GET /v1/machines",
  "PUT /v1/acl/auth-method",
  "PUT /v1/acl/auth-method/{id}",
  "PUT /v1/acl/binding-rule",
  "PUT /v1/acl/policy/{id}",
  "PUT /v1/acl/replication/resume",
  "PUT /v1/acl/role",
  "PUT /v1/acl/token",
  "PUT /v1/join-token",
  "PUT /v1/namespace",
  "PUT /v1/namespace/{id}",
  "PUT /v1/operator/raft/transfer-leadership",
  "PUT /v1/operator/snapshot",
  "PUT /v1/system/gc",
  "PUT /v1/system/reconcile/summaries",
];

const { region, management, tokenFor } = await openGuardedRegion();

afterAll(() => region.close());

async function routesWhere(token: string, holds: (status: number) => boolean): Promise<string[]> {
  const found: string[] = [];
  // Skip POST, which is handled like PUT.
  for (const { method, path } of ROUTES.flatMap(operationsOf).filter((it) => it.method !== "POST")) {
    const reply = await region.app.inject({
      method: method as "GET",
      url: path.replaceAll("{id}", "x"),
      headers: { "X-Nomad-Token": token },
      ...(method !== "GET" && { payload: { Name: "x" } }),
      // Some responses are endless streams.
      payloadAsStream: true,
    });
    reply.raw.res.destroy();
    if (holds(reply.statusCode)) found.push(`${method} ${path}`);
  }
  return found.sort();
}

const isAnswered = (status: number) => status < 400;
const isRefused = (status: number) => status === 403;

test("without a token, only the open routes succeed", async () => {
  expect(await routesWhere("", isAnswered)).toEqual(OPEN);
});

test("a token with an unrelated permission can use only the open routes and overviews, and create a one-time token", async () => {
  const token = await tokenFor("wrong", 'quota { policy = "write" }');
  expect(await routesWhere(token, isAnswered)).toEqual([...OPEN, ...OVERVIEWS, "PUT /v1/acl/token/onetime"].sort());
});

/** This route checks the one-time secret in its body, whoever the caller is. */
const EXCHANGE = "PUT /v1/acl/token/onetime/exchange";

test("a local token with every permission is denied only management and cross-region routes", async () => {
  const refused = [...MANAGEMENT, EXCHANGE, "PUT /v1/job/{id}/handover"];
  expect(await routesWhere(await tokenFor("all", EVERY_RIGHT), isRefused)).toEqual(refused.sort());
});

test("a management token is allowed on every route that checks the caller", async () => {
  expect(await routesWhere(management, isRefused)).toEqual([EXCHANGE]);
});
