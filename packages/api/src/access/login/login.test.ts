// Logins through auth methods, against an identity provider that this test starts.
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { type HttpAnswer, type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { eventually } from "@steppe/runtime/internal";
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";

const CALLBACK = "http://localhost:4649/oidc/callback";

let region: HttpRegion;
let management: string;
let server: Server;
let issuer: string;
let keys: Awaited<ReturnType<typeof generateKeyPair>>;
/** The claims that the provider returns for each OIDC authorization code. */
const codes = new Map<string, JWTPayload>();

const as = (token: string, method: "GET" | "PUT" | "DELETE", url: string, body?: object): Promise<HttpAnswer> =>
  region.call(method, url, body, { "X-Nomad-Token": token });

const signed = (claims: JWTPayload, key = keys.privateKey) =>
  new SignJWT(claims)
    .setProtectedHeader({ alg: "RS256", kid: "k" })
    .setIssuer(issuer)
    .setIssuedAt()
    .setExpirationTime("5m")
    .sign(key);

async function answer(path: string, body: string): Promise<object> {
  if (path === "/jwks") return { keys: [{ ...(await exportJWK(keys.publicKey)), kid: "k", alg: "RS256", use: "sig" }] };
  if (path === "/userinfo") return { sub: "ann", team: "infra" };
  if (path !== "/token") {
    const at = (name: string) => `${issuer}/${name}`;
    const flow = {
      authorization_endpoint: at("authorize"),
      token_endpoint: at("token"),
      userinfo_endpoint: at("userinfo"),
    };
    return {
      issuer,
      jwks_uri: at("jwks"),
      ...flow,
      response_types_supported: ["code"],
      subject_types_supported: ["public"],
    };
  }
  const claims = codes.get(new URLSearchParams(body).get("code") ?? "");
  return { access_token: "a", token_type: "Bearer", id_token: await signed({ aud: "steppe", sub: "ann", ...claims }) };
}

beforeAll(async () => {
  keys = await generateKeyPair("RS256", { extractable: true });
  server = createServer(async (request, reply) => {
    const body = (await request.toArray()).join("");
    reply.setHeader("Content-Type", "application/json").end(JSON.stringify(await answer(request.url ?? "", body)));
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  region = await openHttpRegion({ acl: true, keyring: true });
  management = (await region.call("PUT", "/v1/acl/bootstrap")).json.SecretID;
  for (const Name of ["readers", "team-infra"]) {
    await as(management, "PUT", `/v1/acl/policy/${Name}`, { Name, Rules: 'node { policy = "read" }' });
  }
  await eventually(() => expect(region.replica.view.rootKeys.active).toBeDefined());
});
afterAll(async () => {
  await region.close();
  server.close();
});

async function method(Name: string, Type: string, Config: object, rules: readonly object[]): Promise<void> {
  const shared = { Name, Type, TokenLocality: "local", MaxTokenTTL: "1h" };
  const made = await as(management, "PUT", "/v1/acl/auth-method", { ...shared, Config });
  expect(made).toMatchObject({ status: 200 });
  for (const rule of rules) {
    expect(await as(management, "PUT", "/v1/acl/binding-rule", { AuthMethod: Name, ...rule })).toMatchObject({
      status: 200,
    });
  }
}

const login = (AuthMethodName: string, LoginToken: string) =>
  region.call("PUT", "/v1/acl/login", { AuthMethodName, LoginToken });

test("a JWT login issues an expiring token with the policies that its claims select", async () => {
  const config = {
    JWKSURL: `${issuer}/jwks`,
    BoundAudiences: ["steppe"],
    BoundIssuer: [issuer],
    ClaimMappings: { "/who/name": "name" },
    ListClaimMappings: { groups: "groups" },
  };
  const rules = [
    { Selector: '"ops" in list.groups', BindType: "policy", BindName: "readers" },
    // biome-ignore lint/suspicious/noTemplateCurlyInString: filled in at each login
    { Selector: "value.name == Infra", BindType: "policy", BindName: "team-${value.name}" },
  ];
  await method("ci", "JWT", config, rules);
  const given = await login("ci", await signed({ aud: "steppe", groups: ["dev", "ops"], who: { name: "Infra" } }));
  expect(given).toMatchObject({
    status: 200,
    json: {
      Type: "client",
      Name: "JWT-ci",
      Policies: ["readers", "team-infra"],
      Global: false,
      ExpirationTTL: "1h0m0s",
    },
  });
  expect(await as(given.json.SecretID, "GET", "/v1/nodes")).toMatchObject({ status: 200 });

  const nothing = await login("ci", await signed({ aud: "steppe", groups: ["dev"] }));
  expect(nothing).toMatchObject({ status: 400, text: "no role or policy bindings matched" });
  const others = await generateKeyPair("RS256");
  for (const token of [
    await signed({ aud: "another", groups: ["ops"] }),
    await signed({ aud: "steppe", groups: ["ops"] }, others.privateKey),
    "no token",
  ]) {
    expect(await login("ci", token)).toMatchObject({ status: 401 });
  }
  expect(await login("none", "x")).toMatchObject({ status: 400, text: 'auth-method "none" not found' });
});

test("a JWT login accepts a signature by any of the configured keys", async () => {
  const other = await generateKeyPair("RS256", { extractable: true });
  const JWTValidationPubKeys = [await exportSPKI(other.publicKey), await exportSPKI(keys.publicKey)];
  await method("fixed", "JWT", { JWTValidationPubKeys }, [{ BindType: "management" }]);
  expect(await login("fixed", await signed({ sub: "x" }))).toMatchObject({ status: 200, json: { Type: "management" } });
});

test("an OIDC login issues a token only if its code, nonce and state belong together", async () => {
  const config = {
    OIDCDiscoveryURL: issuer,
    OIDCClientID: "steppe",
    OIDCClientSecret: "hidden",
    OIDCEnablePKCE: true,
    AllowedRedirectURIs: [CALLBACK],
    ClaimMappings: { team: "team" },
  };
  await method("sso", "OIDC", config, [{ Selector: "value.team == infra", BindType: "policy", BindName: "readers" }]);
  const begin = { AuthMethodName: "sso", RedirectURI: CALLBACK, ClientNonce: "nonce-1" };
  const { json } = await region.call("PUT", "/v1/acl/oidc/auth-url", begin);
  const url = new URL(json.AuthURL);
  const asked = Object.fromEntries(url.searchParams);
  expect(url.href.startsWith(`${issuer}/authorize?`)).toBe(true);
  expect(asked).toMatchObject({
    client_id: "steppe",
    scope: "openid",
    nonce: "nonce-1",
    code_challenge_method: "S256",
  });

  codes.set("right", { nonce: "nonce-1" });
  codes.set("stolen", { nonce: "another" });
  const complete = (fields: object) =>
    region.call("PUT", "/v1/acl/oidc/complete-auth", { ...begin, State: asked.state, Code: "right", ...fields });
  expect(await complete({})).toMatchObject({ status: 200, json: { Name: "OIDC-sso", Policies: ["readers"] } });
  expect(await complete({ Code: "stolen" })).toMatchObject({ status: 401 });
  expect(await complete({ ClientNonce: "nonce-2" })).toMatchObject({ status: 500 });
  expect(await complete({ State: `${asked.state?.slice(0, -4)}AAAA` })).toMatchObject({ status: 400 });
  const elsewhere = { ...begin, RedirectURI: "https://evil.test/" };
  expect(await region.call("PUT", "/v1/acl/oidc/auth-url", elsewhere)).toMatchObject({ status: 400 });
  const shown = await as(management, "GET", "/v1/acl/auth-method/sso");
  expect(shown.json.Config.OIDCClientSecret).toBe("redacted");
});
