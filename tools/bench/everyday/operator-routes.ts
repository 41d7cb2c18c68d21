// Requests about variables, access and the region's own settings.
import { buffer } from "node:stream/consumers";
import { eventually } from "@steppe/runtime/internal";
import { serve } from "../../../test/integrations/loopback.ts";
import { CALLBACK, NONCE, providerReplies, signJwt } from "../../../test/integrations/provider.ts";
import { pick, word } from "./inputs.ts";
import { custom, type Operation, type Request, route } from "./operation.ts";
import { countBytes, encode } from "./site.ts";
import {
  ACL_OBJECTS,
  type AclKind,
  newAclObject,
  newJob,
  newNamed,
  newPolicy,
  newVariable,
  RULES,
  type State,
} from "./state.ts";

const SCHEDULER = "/v1/operator/scheduler/configuration";

const idOf = (create: (state: State) => Promise<string>) => async (state: State) => ({ id: await create(state) });

/** Writes back what the same path gives. */
function rewrite(path: string): Operation {
  return route(`PUT ${path}`, async ({ site }) => {
    const body = await site.get(path);
    return { body: body.SchedulerConfig ?? body };
  });
}

function aclObject(kind: AclKind): Operation[] {
  const path = `/v1/acl/${kind}`;
  const existing = idOf(async (state) => (await newAclObject(state, kind)).id);
  return [
    route(`PUT ${path}`, async (state) => ({ body: await ACL_OBJECTS[kind](state) })),
    route(`GET ${path}/{id}`, existing),
    route(`PUT ${path}/{id}`, async (state) => {
      const { id, body } = await newAclObject(state, kind);
      return { id, body: { ...body, ...(kind === "token" ? { Name: "a" } : { Description: "a", MaxTokenTTL: "2h" }) } };
    }),
    route(`DELETE ${path}/{id}`, existing),
  ];
}

/** Each call is the first with its provider. */
function oidc(step: "auth-url" | "complete-auth"): Operation {
  return custom(`PUT /v1/acl/oidc/${step}`, async ({ site }) => {
    const provider = await serve(({ url = "" }, response) => {
      response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(replies[url]));
    });
    const replies = await providerReplies(provider.address);
    const [Name, client] = [site.newName(), { OIDCClientID: "steppe", OIDCClientSecret: "secret" }];
    const Config = { ...client, OIDCDiscoveryURL: provider.address, AllowedRedirectURIs: [CALLBACK] };
    await site.put("/v1/acl/auth-method", { Name, Type: "OIDC", TokenLocality: "local", MaxTokenTTL: "1h", Config });
    await site.put("/v1/acl/binding-rule", { AuthMethod: Name, BindType: "management" });
    const login = { AuthMethodName: Name, RedirectURI: CALLBACK, ClientNonce: NONCE };
    const begun = step === "complete-auth" && new URL((await site.put("/v1/acl/oidc/auth-url", login)).AuthURL);
    const body = encode(begun ? { ...login, State: begun.searchParams.get("state"), Code: "code" } : login);
    return async () => {
      using _ = provider;
      return await countBytes(await site.open("PUT", `/v1/acl/oidc/${step}`, body));
    };
  });
}

const anyVariable = ({ variables }: State, n: number): Request => ({ id: pick(variables, n) });

export const OPERATOR_ROUTES: readonly Operation[] = [
  route("GET /v1/var/{id}", anyVariable),
  route("GET /v1/var-status/{id}", anyVariable),
  route("GET /v1/vars", (_, n) => ({ query: `per_page=${1e6 + n}` })),
  route("GET /v1/vars, a prefix", ({ variables }, n) => ({ query: `prefix=${pick(variables, n)}` })),
  route("PUT /v1/var/{id}", (state, n) => ({ ...anyVariable(state, n), body: { Items: { user: word(n) } } })),
  route("PUT /v1/var/{id}, 60 kB", (_, n) => ({ id: "large", body: { Items: { text: word(n).padEnd(60_000, "x") } } })),
  route("PUT /v1/var/{id}, a lock", ({ site }) => ({
    id: site.newName(),
    query: "lock-acquire",
    body: { Items: { a: "b" }, Lock: { TTL: "1h", LockDelay: "1s" } },
  })),
  route("DELETE /v1/var/{id}", idOf(newVariable)),
  route("GET /v1/namespace/{id}", () => ({ id: "default" })),
  route("PUT /v1/namespace", ({ site }) => ({ body: { Name: site.newName() } })),
  route("PUT /v1/namespace/{id}", (_, n) => ({ id: "team", body: { Name: "team", Description: `${n}` } })),
  route("DELETE /v1/namespace/{id}", async (state) => ({ id: await newNamed(state, "/v1/namespace/") })),
  route("PUT /v1/acl/policy/{id}", (_, n) => ({ id: `policy-${n}`, body: { Name: `policy-${n}`, Rules: RULES } })),
  route("GET /v1/acl/policy/{id}", idOf(newPolicy)),
  route("DELETE /v1/acl/policy/{id}", idOf(newPolicy)),
  ...(Object.keys(ACL_OBJECTS) as AclKind[]).flatMap(aclObject),
  route("GET /v1/acl/role/name/{id}", async (state) => ({ id: (await newAclObject(state, "role")).body.Name })),
  route("PUT /v1/acl/token/onetime"),
  route("PUT /v1/acl/token/onetime/exchange", async ({ site }) => ({
    body: { OneTimeSecretID: (await site.put("/v1/acl/token/onetime")).OneTimeToken.OneTimeSecretID },
  })),
  route("PUT /v1/acl/login", async (state) => {
    const { AuthMethod } = (await newAclObject(state, "binding-rule")).body;
    return { body: { AuthMethodName: AuthMethod, LoginToken: await signJwt("ci") } };
  }),
  oidc("auth-url"),
  oidc("complete-auth"),
  route("PUT /v1/acl/identity/client-introduction-token", (_, n) => ({ body: { NodeName: word(n), TTL: "1m" } })),
  route("GET /v1/operator/snapshot", (state) => newVariable(state).then(() => ({})), 5),
  route("GET /v1/metrics"),
  route("GET /v1/metrics, for Prometheus", () => ({ query: "format=prometheus" })),
  route("GET /v1/agent/pprof/{id}", () => ({ id: "cmdline" })),
  route("GET /v1/operator/region/{id}", () => ({ id: "global" })),
  route("PUT /v1/agent/reload"),
  route("PUT /v1/agent/join", ({ site: { machine, product } }) => ({
    query: `address=127.0.0.1:${machine.ports[product.joinAt]}`,
  })),
  route("PUT /v1/agent/servers", ({ site }) => ({ query: `address=127.0.0.1:${site.machine.ports.rpc}` })),
  rewrite(SCHEDULER),
  rewrite("/v1/operator/autopilot/configuration"),
  rewrite("/v1/agent/schedulers/config"),
  route("PUT /v1/operator/keyring/rotate", () => ({}), 5),
  route(
    "DELETE /v1/operator/keyring/key/{id}",
    async ({ site }) => {
      const { Key } = await site.put("/v1/operator/keyring/rotate");
      await site.put("/v1/operator/keyring/rotate");
      return { id: Key.KeyID, query: "force=true" };
    },
    5,
  ),
];

async function pauseBroker({ site }: State, PauseEvalBroker: boolean): Promise<Request> {
  await site.put(SCHEDULER, { ...(await site.get(SCHEDULER)).SchedulerConfig, PauseEvalBroker });
  return {};
}

/** These change the state that the other operations expect. */
export const LAST_ROUTES: readonly Operation[] = [
  route("DELETE /v1/evaluations", async (state) => {
    await pauseBroker(state, true);
    const { EvalID } = await state.site.json("DELETE", `/v1/job/${await newJob(state)}?purge=true`);
    return { body: { EvalIDs: [EvalID] } };
  }),
  route("PUT /v1/system/reconcile/summaries", (state) => pauseBroker(state, false), 5),
  route("PUT /v1/system/gc", () => ({}), 1),
  custom("PUT /v1/operator/snapshot, until the next write", async ({ site }) => {
    const snapshot = await buffer(await site.open("GET", "/v1/operator/snapshot"));
    return async () => {
      const bytes = await countBytes(await site.open("PUT", "/v1/operator/snapshot", snapshot));
      await eventually(() => site.put("/v1/namespace", { Name: "restored" }));
      return bytes;
    };
  }),
];
