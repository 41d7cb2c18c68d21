import { boolParam, parseObject, readOptions, writeOptions } from "@steppe/api";
import { fromJson, listToJson, parseDuration, SteppeError, toJson } from "@steppe/model";
import type { KeyringRotateRequest, NodeIntroductionRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put, type Resource } from "../resource.ts";

const META = "RootKeyMeta";

export const keyringResources: readonly Resource[] = [
  fixed("/v1/operator/keyring/keys", { GET: list }),
  fixed("/v1/operator/keyring/rotate", put(rotate)),
  fixed("/v1/operator/keyring/status", { GET: status }),
  fixed("/v1/operator/keyring/reset", put(reset)),
  { path: "/v1/operator/keyring/key/", suffixes: [{ suffix: "", methods: { DELETE: remove } }] },
  fixed("/v1/acl/identity/client-introduction-token", put(introduce)),
  // For those who meet identities that are signed here: nothing of it is secret.
  fixed("/.well-known/jwks.json", { GET: publicKeys }),
  fixed("/.well-known/openid-configuration", { GET: discovery }),
];

async function list(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Keys, Meta } = await exchange.services(Query).keyring.list({ Query }, exchange);
  exchange.meta(Meta);
  return exchange.json(listToJson(META, Keys));
}

async function status(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Status, Meta } = await exchange.services(Query).keyring.list({ Query }, exchange);
  if (Status === undefined) throw new SteppeError("unserved", "the server reports no keyring status: upgrade it");
  exchange.meta(Meta);
  return exchange.json(JSON.stringify(Status));
}

async function rotate(exchange: HttpExchange): Promise<void> {
  const { full, publish_time: publish = "0" } = exchange.params;
  if (!/^\d+$/.test(publish || "0"))
    throw new SteppeError("refused", `invalid publish_time: ${JSON.stringify(publish)}`);
  return await addKey(exchange, { Full: full !== undefined, PublishTime: Number(publish), Reset: false });
}

function reset(exchange: HttpExchange): Promise<void> {
  return addKey(exchange, { Full: false, PublishTime: 0, Reset: true });
}

async function addKey(exchange: HttpExchange, how: Omit<KeyringRotateRequest, "Write">): Promise<void> {
  const Write = writeOptions(exchange);
  const { Key, Index } = await exchange.services(Write).keyring.rotate({ ...how, Write }, exchange);
  exchange.header("X-Nomad-Index", String(Index));
  return exchange.json(`{"Key":${toJson(META, Key ?? {})},"Index":${Index}}`);
}

async function remove(exchange: HttpExchange, KeyID: string): Promise<void> {
  const Write = writeOptions(exchange);
  const request = { Write, KeyID, Force: boolParam(exchange.params, "force") };
  const { Index } = await exchange.services(Write).keyring.delete(request, exchange);
  exchange.header("X-Nomad-Index", String(Index));
  return exchange.json(JSON.stringify({ Index }));
}

async function introduce(exchange: HttpExchange): Promise<void> {
  const body = await exchange.body();
  const { TTL: given = 0, ...fields } = body.length === 0 ? {} : parseObject(body);
  const TTL = typeof given === "string" ? parseDuration(given || "0s") : given;
  if (TTL === undefined) throw new SteppeError("invalid", `invalid TTL: ${JSON.stringify(given)}`);
  const request = fromJson<NodeIntroductionRequest>("NodeIntroductionRequest", { ...fields, TTL });
  const Write = writeOptions(exchange);
  const { JWT } = await exchange.services(Write).keyring.introduceNode({ ...request, Write }, exchange);
  return exchange.json(JSON.stringify({ JWT }));
}

async function publicKeys(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Keys, MaxAge, Meta } = await exchange.services(Query).keyring.listPublic({ Query }, exchange);
  exchange.meta(Meta);
  exchange.header("Cache-Control", `max-age=${MaxAge}`);
  return exchange.json(JSON.stringify({ keys: Keys }));
}

async function discovery(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  const { Issuer } = await exchange.services(Query).keyring.listPublic({ Query }, exchange);
  if (Issuer === "") return exchange.text(404, "OIDC Discovery endpoint disabled");
  const document = {
    issuer: Issuer,
    jwks_uri: `${Issuer.replace(/\/$/, "")}/.well-known/jwks.json`,
    id_token_signing_alg_values_supported: ["RS256"],
    response_types_supported: ["code"],
    subject_types_supported: ["public"],
  };
  return exchange.json(JSON.stringify(document));
}
