// Logins exchange an identity from a JWT or OIDC provider for an ACL token, so they require no token.

import { type Clock, quote, SteppeError } from "@steppe/model";
import type { AclAuthMethod, AclTokenResponse } from "@steppe/proto";
import * as openid from "openid-client";
import { boundToken, mapClaims, type RawClaims } from "../access/login/claims.ts";
import { authorizationUrl, openidProvider, reasonOf, verifyToken } from "../access/login/providers.ts";
import { checkIdTokenTimes } from "../access/login/token-times.ts";
import { anybody } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import { fields } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import type { Authoritative, Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { hasTokenOf, untilReplicated } from "./acl-read-back.ts";
import { TOKEN_REPLY } from "./acl-reads.ts";
import { issueToken } from "./acl-writes.ts";
import { keysOf } from "./keyring.ts";

/** The OIDC `state` parameter. It is encrypted with the region's key, so that any server can complete the login. */
interface LoginState {
  readonly method: string;
  readonly nonce: string;
  readonly redirect: string;
  readonly verifier: string;
  /** When the login attempt expires, in Unix milliseconds. */
  readonly until: number;
}

const STATE = "login";
const LOGIN_MS = 10 * 60_000;

const IF_GLOBAL: Authoritative<{ readonly AuthMethodName: string }, AclTokenResponse> = {
  when: ({ AuthMethodName }, { view }) => view.acl.authMethods.get(AuthMethodName)?.TokenLocality === "global",
  readBack: (_, call, response, region) => untilReplicated(hasTokenOf(response), call, region),
};

export const logins = {
  login: {
    kind: "write",
    summary: "Log in with a JWT",
    access: anybody,
    queueable: false,
    authoritative: IF_GLOBAL,
    http: { route: "PUT|POST /v1/acl/login", body: needing("AclLoginRequest", "LoginToken"), reply: TOKEN_REPLY },
    async handle({ AuthMethodName, LoginToken }, call, region) {
      required("login", { "auth method name": AuthMethodName, "login token": LoginToken });
      const method = methodOf(AuthMethodName, region);
      if (method.Type !== "JWT" || method.Config === undefined) {
        throw new SteppeError("invalid", `unsupported auth-method type: ${method.Type}`);
      }
      return await logIn(method, await verifyToken(method.Config, LoginToken, call.clock), call, region);
    },
  },

  oidcAuthUrl: {
    kind: "write",
    summary: "Begin an OIDC login",
    access: anybody,
    queueable: false,
    authoritative: { when: IF_GLOBAL.when },
    http: { route: "PUT|POST /v1/acl/oidc/auth-url", body: "AclOidcAuthUrlRequest", reply: fields("AuthURL") },
    async handle({ AuthMethodName, RedirectURI, ClientNonce }, { clock }, region) {
      const given = { "auth method name": AuthMethodName, "client nonce": ClientNonce, "redirect URI": RedirectURI };
      required("OIDC auth-url", given);
      const method = methodOf(AuthMethodName, region);
      const { config, keys } = oidcParts(method, region);
      if (!config.AllowedRedirectURIs.some((it) => isSameRedirect(it, RedirectURI))) {
        throw new SteppeError(
          "invalid",
          `the redirect URI ${quote(RedirectURI)} is not in the auth method's AllowedRedirectURIs`,
        );
      }
      const provider = await openidProvider(config);
      const verifier = openid.randomPKCECodeVerifier();
      const until = clock.wallNs() / 1e6 + LOGIN_MS;
      const kept: LoginState = { method: method.Name, nonce: ClientNonce, redirect: RedirectURI, verifier, until };
      const url = authorizationUrl(provider, {
        redirect_uri: RedirectURI,
        scope: [...new Set(["openid", ...config.OIDCScopes])].join(" "),
        state: await keys.sealText(JSON.stringify(kept), STATE),
        nonce: ClientNonce,
        ...(config.OIDCEnablePKCE && {
          code_challenge: await openid.calculatePKCECodeChallenge(verifier),
          code_challenge_method: "S256",
        }),
      });
      return { AuthURL: url.href };
    },
  },

  oidcCompleteAuth: {
    kind: "write",
    summary: "Complete an OIDC login",
    access: anybody,
    queueable: false,
    authoritative: IF_GLOBAL,
    // The provider redeems a code only once.
    isUnrepeatable: true,
    http: { route: "PUT|POST /v1/acl/oidc/complete-auth", body: "AclOidcCompleteAuthRequest", reply: TOKEN_REPLY },
    async handle({ AuthMethodName, ClientNonce, State, Code, RedirectURI, Iss }, call, region) {
      const given = { "auth method name": AuthMethodName, "client nonce": ClientNonce, state: State, code: Code };
      required("OIDC complete-auth", { ...given, "redirect URI": RedirectURI });
      const method = methodOf(AuthMethodName, region);
      const { config, keys } = oidcParts(method, region);
      const begun = JSON.parse(await keys.openText(State, STATE)) as LoginState;
      const isSame = begun.nonce === ClientNonce && begun.method === method.Name && begun.redirect === RedirectURI;
      if (!isSame || begun.until < call.clock.wallNs() / 1e6) {
        throw new SteppeError("refused", "no OIDC request found for client nonce");
      }
      const provider = await openidProvider(config);
      const back = new URL(RedirectURI);
      for (const [name, value] of Object.entries({ code: Code, state: State, iss: Iss })) {
        if (value !== "") back.searchParams.set(name, value);
      }
      return await logIn(method, await oidcClaims(provider, back, begun, method, call.clock), call, region);
    },
  },
} satisfies Partial<Methods<"acl">>;

function methodOf(name: string, { view }: Region): AclAuthMethod {
  const method = view.acl.authMethods.get(name);
  if (method === undefined) throw new SteppeError("invalid", `auth-method ${quote(name)} not found`);
  return method;
}

function logIn(method: AclAuthMethod, claims: RawClaims, call: WriteCall, region: Region): Promise<AclTokenResponse> {
  const token = boundToken(call.view.acl, method, mapClaims(method, claims));
  if (token === undefined) throw new SteppeError("invalid", "no role or policy bindings matched");
  return issueToken(token, call, region);
}

async function oidcClaims(
  provider: openid.Configuration,
  back: URL,
  { nonce, verifier }: LoginState,
  { Config }: AclAuthMethod,
  clock: Clock,
): Promise<RawClaims> {
  const state = back.searchParams.get("state") ?? "";
  const pkce = Config?.OIDCEnablePKCE === true ? { pkceCodeVerifier: verifier } : {};
  const checks = { ...pkce, expectedNonce: nonce, expectedState: state, idTokenExpected: true };
  try {
    const tokens = await openid.authorizationCodeGrant(provider, back, checks);
    const own = tokens.claims();
    if (own === undefined) throw new Error("the provider returned no ID token");
    checkIdTokenTimes(own, clock.wallNs() / 1e9);
    const audiences = Config?.BoundAudiences ?? [];
    if (audiences.length > 0 && ![own.aud].flat().some((it) => audiences.includes(it))) {
      throw new Error("the ID token's audience is not in BoundAudiences");
    }
    const hasMore = Config?.OIDCDisableUserInfo !== true && provider.serverMetadata().userinfo_endpoint !== undefined;
    const more = hasMore ? await openid.fetchUserInfo(provider, tokens.access_token, own.sub) : {};
    return { ...own, ...more, iss: own.iss, sub: own.sub };
  } catch (cause) {
    throw new SteppeError("unauthenticated", `failed to exchange token with provider: ${reasonOf(cause)}`, { cause });
  }
}

function oidcParts({ Type, Config: config }: AclAuthMethod, region: Region) {
  if (Type === "OIDC" && config !== undefined) return { config, keys: keysOf(region).keyring };
  throw new SteppeError("invalid", `unsupported auth-method type: ${Type}`);
}

/** Ignores the port of a loopback URI, because local programs listen on whichever port is free. */
function isSameRedirect(allowed: string, given: string): boolean {
  if (allowed === given) return true;
  if (!URL.canParse(allowed) || !URL.canParse(given)) return false;
  const [one, other] = [new URL(allowed), new URL(given)];
  if (!["127.0.0.1", "[::1]"].includes(one.hostname)) return false;
  one.port = other.port;
  return one.href === other.href;
}

function required(what: string, fields: Readonly<Record<string, string>>): void {
  const missing = Object.entries(fields).find(([, text]) => text === "");
  if (missing !== undefined) throw new SteppeError("invalid", `invalid ${what} request: missing ${missing[0]}`);
}
