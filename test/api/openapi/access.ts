// Calls on access control, variables and their keys.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { serve } from "../../integrations/loopback.ts";
import { CALLBACK, NONCE, PUBLIC_KEY, providerReplies, signJwt } from "../../integrations/provider.ts";
import { first, rowOf, type Site, type World } from "./world.ts";

export async function aclObjects({ client, isSteppe }: Site): Promise<void> {
  const { acl } = client;
  const Rules = 'namespace "default" {\n policy = "read"\n variables {\n path "*" { capabilities = ["list"] }\n }\n}';
  await acl.upsertPolicy("reader", { Name: "reader", Description: "Reads", Rules });
  await acl.upsertPolicy("of-job", { Name: "of-job", Rules, JobACL: { Namespace: "default", JobID: "web" } });
  await acl.getPolicy("reader");
  await acl.getPolicy("of-job");
  first(await acl.listPolicies());

  const role = await acl.createRole({ Name: "readers", Policies: [{ Name: "reader" }] });
  await acl.updateRole(role.ID, { ...role, Description: "They read" });
  await acl.getRole(role.ID);
  await acl.getRoleByName("readers");
  first(await acl.listRoles());

  await acl.createToken({ Type: "management", Global: true, ExpirationTTL: "2h" });
  await acl.createToken({ Type: "management", ExpirationTTL: "1h" });
  const token = await acl.createToken({ Type: "client", Policies: ["reader"], Roles: [{ ID: role.ID }] });
  await acl.updateToken(token.AccessorID, { ...token, Name: "ann" });
  await acl.getToken(token.AccessorID);
  first(await acl.listTokens());
  const own = client.with({ token: token.SecretID }).acl;
  await own.ownToken();
  first(await own.ownPolicies());
  await expect(own.listTokens()).rejects.toMatchObject({ code: "permission-denied" });
  const { OneTimeSecretID } = (await own.createOneTimeToken()).OneTimeToken;
  await acl.exchangeOneTimeToken({ OneTimeSecretID });

  await acl.deleteToken(token.AccessorID);
  await acl.deleteRole(role.ID);
  await acl.deletePolicy("reader");
  await acl.introduceNode({ NodeName: "new", TTL: "1m" });
  if (!isSteppe) return;
  await acl.replication({ region: "eu" });
  await acl.resumeReplication({ region: "eu" });
}

export async function logins({ client: { acl } }: Site): Promise<void> {
  const common = { TokenLocality: "local", MaxTokenTTL: "1h" } as const;
  const Config = { JWTValidationPubKeys: [PUBLIC_KEY], ClaimMappings: { sub: "user" }, ClockSkewLeeway: "1m" };
  const method = await acl.createAuthMethod({ ...common, Name: "ci", Type: "JWT", Config });
  await acl.updateAuthMethod("ci", { ...method, MaxTokenTTL: "2h" });
  const rule = await acl.createBindingRule({ AuthMethod: "ci", BindType: "management" });
  await acl.updateBindingRule(rule.ID, { ...rule, Description: "Everybody" });
  await acl.login({ AuthMethodName: "ci", LoginToken: await signJwt("ci") });
  await acl.getAuthMethod("ci");
  await acl.getBindingRule(rule.ID);
  first(await acl.listAuthMethods());
  first(await acl.listBindingRules());
  await acl.deleteBindingRule(rule.ID);
  await acl.deleteAuthMethod("ci");

  // Like a real provider, it redeems a code only once.
  let isRedeemed = false;
  using provider = await serve(async ({ url = "", headers }, response) => {
    const isRefused = url === "/token" && isRedeemed;
    isRedeemed ||= url === "/token";
    const reply = isRefused ? { error: "invalid_grant" } : (await providerReplies(`http://${headers.host}`))[url];
    response.writeHead(isRefused ? 400 : 200, { "Content-Type": "application/json" }).end(JSON.stringify(reply));
  });
  const oidc = { OIDCDiscoveryURL: provider.address, OIDCClientID: "steppe", OIDCClientSecret: "secret" };
  const AllowedRedirectURIs = [CALLBACK];
  await acl.createAuthMethod({ ...common, Name: "sso", Type: "OIDC", Config: { ...oidc, AllowedRedirectURIs } });
  await acl.createBindingRule({ AuthMethod: "sso", BindType: "management" });
  const login = { AuthMethodName: "sso", RedirectURI: CALLBACK, ClientNonce: NONCE };
  const State = new URL((await acl.oidcAuthUrl(login)).AuthURL).searchParams.get("state");
  await acl.oidcCompleteAuth({ ...login, State, Code: "code" });
}

/** The cluster has been bootstrapped, so this takes the way of an operator who has lost the token. */
export async function bootstrap({ client, cluster }: World): Promise<void> {
  const refusal = await client.acl.bootstrap().catch(String);
  const [, index = ""] = /reset index: (\d+)/.exec(String(refusal)) ?? [];
  await writeFile(join(cluster.folder, "us/server-1/data/server/acl-bootstrap-reset"), index);
  await client.acl.bootstrap();
}

export async function variables({ client: { variables }, isSteppe }: Site): Promise<void> {
  const Items = { user: "ann" };
  const conflict = { code: "conflict", status: 409 };
  const { ModifyIndex } = await variables.write("app/db", { Items }, { query: { cas: 0 } });
  await variables.get("app/db");
  await expect(variables.write("app/db", { Items }, { query: { cas: 1 } })).rejects.toMatchObject(conflict);
  await expect(variables.write("app/none", { Items }, { query: { cas: 1 } })).rejects.toMatchObject(conflict);
  await expect(variables.delete("app/db", { query: { cas: 1 } })).rejects.toMatchObject(conflict);
  await variables.delete("app/db", { query: { cas: ModifyIndex } });

  const wanted = { Items, Lock: { TTL: "1m", LockDelay: "1s" } };
  const { Lock } = await variables.write("app/lock", wanted, { query: { "lock-acquire": true } });
  await expect(variables.write("app/lock", wanted, { query: { "lock-acquire": true } })).rejects.toMatchObject(
    conflict,
  );
  await variables.get("app/lock");
  first(await variables.list());
  await variables.write("app/lock", { Lock }, { query: { "lock-renew": true } });
  await variables.write("app/lock", { Lock }, { query: { "lock-release": true } });

  if (!isSteppe) return;
  await eventually(() => variables.write("app/shared", { Items, Regions: ["us", "eu"] }));
  await eventually(() => variables.get("app/shared", { region: "eu" }));
  await variables.status("app/shared");
}

export async function keys({ client: { keyring }, isSteppe }: Site): Promise<void> {
  const { Key } = await keyring.rotate();
  await keyring.rotate({ query: { full: true } });
  await keyring.rotate({ query: { publish_time: BigInt(Date.now() + 3_600_000) * 1_000_000n } });
  await rowOf(keyring.list, (it) => it.KeyID === Key.KeyID && it.State === "inactive");
  await keyring.delete(Key.KeyID, { query: { force: true } });
  if (isSteppe) await keyring.status();
  first((await keyring.listPublic()).keys);
  await keyring.oidcDiscovery();
}
