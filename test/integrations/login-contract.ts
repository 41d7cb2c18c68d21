// Which JWTs log in. Steppe and Nomad both run these tests. Every time is at least 25 s from changing its verdict.
import { createAuthority } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { HEADERS } from "./bad-replies.ts";
import { serve } from "./loopback.ts";
import { logInByJwt, logInByOidc, PUBLIC_KEY, type Put, providerReplies, type Times } from "./provider.ts";

const HOUR = 3600;

const JWT_LOGINS: readonly (readonly [times: Times, leeways: object, status: number])[] = [
  [{ iat: 0, exp: HOUR }, {}, 200],
  [{}, {}, 401],
  [{ iat: 0, exp: "never" }, {}, 401],
  // Only ClockSkewLeeway extends an explicit `exp`.
  [{ iat: -HOUR, exp: -10 }, {}, 200],
  [{ iat: -HOUR, exp: -70 }, {}, 401],
  [{ iat: -HOUR, exp: -10 }, { ClockSkewLeeway: "-1s" }, 401],
  [{ iat: -HOUR, exp: -1800 }, { ClockSkewLeeway: "1h" }, 200],
  [{ iat: -HOUR, exp: -1800 }, { NotBeforeLeeway: "1h" }, 401],
  [{ iat: -HOUR, exp: -1800 }, { ExpirationLeeway: "1h" }, 401],
  // Without `exp`, a token expires soon after its `iat` or `nbf`.
  [{ iat: -180 }, {}, 200],
  [{ iat: -220 }, {}, 401],
  [{ iat: -365 * 24 * HOUR }, {}, 401],
  [{ nbf: -220 }, {}, 401],
  [{ iat: -HOUR, nbf: 0 }, {}, 200],
  [{ iat: -1800 }, { ExpirationLeeway: "1h" }, 200],
  [{ iat: -70 }, { ExpirationLeeway: "-1s" }, 401],
  // Only ClockSkewLeeway extends an explicit `iat` or `nbf`.
  [{ nbf: 50, exp: HOUR }, {}, 200],
  [{ nbf: 100, exp: HOUR }, { NotBeforeLeeway: "1h" }, 401],
  [{ iat: 100, exp: HOUR }, {}, 401],
  [{ iat: 100, nbf: 0, exp: HOUR }, {}, 401],
  // Without `iat` and `nbf`, a token is valid only shortly before its `exp`.
  [{ exp: 200 }, {}, 200],
  [{ exp: 250 }, {}, 401],
  [{ exp: 1800 }, { NotBeforeLeeway: "1h" }, 200],
];

const OIDC_LOGINS: readonly (readonly [times: Times, isAccepted: boolean])[] = [
  [{ iat: 0, exp: HOUR }, true],
  [{ iat: 0 }, false],
  [{ iat: -HOUR, exp: -2 }, false],
  [{ iat: 50, exp: HOUR }, true],
  [{ iat: 100, exp: HOUR }, false],
  [{ iat: 0, nbf: 290, exp: HOUR }, true],
  [{ iat: 0, nbf: 340, exp: HOUR }, false],
];

/** Bootstraps the ACLs of a new server, and waits for its keyring. */
export async function manage(http: string): Promise<Put> {
  await eventually("the server has keys", async () => {
    expect((await call("GET", `${http}/.well-known/jwks.json`)).body.keys).toHaveLength(1);
  });
  const headers = { "X-Nomad-Token": (await call("PUT", `${http}/v1/acl/bootstrap`)).body.SecretID };
  return (path, body) => call("PUT", http + path, body, { headers });
}

export function loginContract(put: Put): void {
  test.for(JWT_LOGINS)("JWT login with the times %j and the leeways %j: %i", async ([times, leeways, expected]) => {
    const { status, text } = await logInByJwt(put, { JWTValidationPubKeys: [PUBLIC_KEY], ...leeways }, times);
    expect(status, text).toBe(expected);
  });

  test.for(OIDC_LOGINS)("OIDC login with the times %j is accepted: %s", async ([times, isAccepted]) => {
    using provider = await serve(async ({ url = "", headers }, response) => {
      const replies = await providerReplies(`http://${headers.host}`, times);
      response.writeHead(200, HEADERS).end(JSON.stringify(replies[url]));
    });
    const { status, text } = await logInByOidc(put, provider.address);
    expect(status === 200, text).toBe(isAccepted);
  });

  test("OIDC login works with a provider that requires Basic authentication and redirects its JWKS", async () => {
    using provider = await serve(async ({ url = "", headers }, response) => {
      const replies = await providerReplies(`http://${headers.host}`);
      if (url === "/jwks") response.writeHead(302, { Location: "/moved/jwks" }).end();
      else if (url === "/token" && headers.authorization !== `Basic ${btoa("steppe:secret")}`) {
        response.writeHead(401, HEADERS).end('{"error": "invalid_client"}');
      } else response.writeHead(200, HEADERS).end(JSON.stringify(replies[url.replace("/moved", "")]));
    });
    expect(await logInByOidc(put, provider.address)).toMatchObject({ status: 200 });
  });

  test("a key may be a certificate, and need not fit every algorithm", async () => {
    const { cert } = await createAuthority("another key", 1);
    const config = { JWTValidationPubKeys: [cert, PUBLIC_KEY], SigningAlgs: ["ES256", "RS256"] };
    expect(await logInByJwt(put, config)).toMatchObject({ status: 200 });
  });

  test.for([204, 205, 304, 500, 999])("a provider that replies %i fails only that login, with 401", async (status) => {
    using provider = await serve((_, response) => response.writeHead(status).end());
    expect(await logInByJwt(put, { JWKSURL: provider.address })).toMatchObject({ status: 401 });
    expect(await logInByJwt(put, { OIDCDiscoveryURL: provider.address })).toMatchObject({ status: 401 });
    expect(await logInByJwt(put, { JWTValidationPubKeys: [PUBLIC_KEY] })).toMatchObject({ status: 200 });
  });
}
