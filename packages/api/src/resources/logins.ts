import { type Call, type Clock, quote, type Service, SteppeError } from "@steppe/model";
import type { AclAuthMethod, AclDefinition, AclToken, AclTokenResponse, WriteOptions } from "@steppe/proto";
import type { Keyring } from "@steppe/server";
import type { StateView } from "@steppe/state";
import * as openid from "openid-client";
import { boundToken, mapClaims, type RawClaims } from "../access/login/claims.ts";
import { authorizationUrl, openidProvider, reasonOf, verifyToken } from "../access/login/providers.ts";
import { checkIdTokenTimes } from "../access/login/token-times.ts";

export interface LoginParts {
  readonly acl: StateView["acl"];
  readonly keyring: Keyring | undefined;
  readonly clock: Clock;
  /** Makes the token; its secret is in the answer. */
  give(token: AclToken, write: WriteOptions | undefined, call: Call): Promise<AclTokenResponse>;
  /** The region where global tokens are made, unless that is this one. */
  elsewhere(): Service<AclDefinition> | undefined;
}

/** What the provider gives back to who logs in. Encrypted by the region's key, so that any server can go on with it. */
interface LoginState {
  readonly method: string;
  readonly nonce: string;
  readonly redirect: string;
  readonly verifier: string;
  /** Unix milliseconds. */
  readonly until: number;
}

const STATE = "login";
const LOGIN_MS = 10 * 60_000;

type Logins = Pick<Service<AclDefinition>, "login" | "oidcAuthUrl" | "oidcCompleteAuth">;

/** Tokens for those whom somebody else vouches for. */
export function createLogins({ acl, keyring, clock, give, elsewhere }: LoginParts): Logins {
  const methodOf = (name: string): AclAuthMethod => {
    const method = acl.authMethods.get(name);
    if (method === undefined) throw new SteppeError("invalid", `auth-method ${quote(name)} not found`);
    return method;
  };
  /** Of a method whose tokens hold in all regions. */
  const otherRegion = ({ TokenLocality }: AclAuthMethod) => (TokenLocality === "global" ? elsewhere() : undefined);
  const logIn = (method: AclAuthMethod, raw: RawClaims, write: WriteOptions | undefined, call: Call) => {
    const token = boundToken(acl, method, mapClaims(method, raw));
    if (token === undefined) throw new SteppeError("invalid", "no role or policy bindings matched");
    return give(token, write, call);
  };

  return {
    async login(request, call) {
      const { AuthMethodName, LoginToken, Write } = request;
      required("login", { "auth method name": AuthMethodName, "login token": LoginToken });
      const method = methodOf(AuthMethodName);
      const other = otherRegion(method);
      if (other !== undefined) return await other.login(request, call);
      if (method.Type !== "JWT" || method.Config === undefined) {
        throw new SteppeError("invalid", `unsupported auth-method type: ${method.Type}`);
      }
      return await logIn(method, await verifyToken(method.Config, LoginToken, clock), Write, call);
    },

    async oidcAuthUrl(request, call) {
      const { AuthMethodName, RedirectURI, ClientNonce } = request;
      const given = { "auth method name": AuthMethodName, "client nonce": ClientNonce, "redirect URI": RedirectURI };
      required("OIDC auth-url", given);
      const method = methodOf(AuthMethodName);
      const other = otherRegion(method);
      if (other !== undefined) return await other.oidcAuthUrl(request, call);
      const { config, keys } = oidcParts(method, keyring);
      if (!config.AllowedRedirectURIs.some((it) => isSameRedirect(it, RedirectURI))) {
        throw new SteppeError("invalid", `the redirect URI ${quote(RedirectURI)} is not one of the auth method's`);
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

    async oidcCompleteAuth(request, call) {
      const { AuthMethodName, ClientNonce, State, Code, RedirectURI, Iss, Write } = request;
      const given = { "auth method name": AuthMethodName, "client nonce": ClientNonce, state: State, code: Code };
      required("OIDC complete-auth", { ...given, "redirect URI": RedirectURI });
      const method = methodOf(AuthMethodName);
      const other = otherRegion(method);
      if (other !== undefined) return await other.oidcCompleteAuth(request, call);
      const { config, keys } = oidcParts(method, keyring);
      const begun = JSON.parse(await keys.openText(State, STATE)) as LoginState;
      const isSame = begun.nonce === ClientNonce && begun.method === method.Name && begun.redirect === RedirectURI;
      if (!isSame || begun.until < clock.wallNs() / 1e6) {
        throw new SteppeError("refused", "no OIDC request found for client nonce");
      }
      const provider = await openidProvider(config);
      const back = new URL(RedirectURI);
      for (const [name, value] of [
        ["code", Code],
        ["state", State],
        ["iss", Iss],
      ]) {
        if (name !== undefined && value) back.searchParams.set(name, value);
      }
      const claims = await oidcClaims(provider, back, begun, method, clock);
      return await logIn(method, claims, Write, call);
    },
  };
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
    if (own === undefined) throw new Error("the provider gave no identity");
    checkIdTokenTimes(own, clock.wallNs() / 1e9);
    const audiences = Config?.BoundAudiences ?? [];
    if (audiences.length > 0 && ![own.aud].flat().some((it) => audiences.includes(it))) {
      throw new Error("the identity is for another audience");
    }
    const hasMore = Config?.OIDCDisableUserInfo !== true && provider.serverMetadata().userinfo_endpoint !== undefined;
    const more = hasMore ? await openid.fetchUserInfo(provider, tokens.access_token, own.sub) : {};
    return { ...own, ...more, iss: own.iss, sub: own.sub };
  } catch (cause) {
    throw new SteppeError("unauthenticated", `failed to exchange token with provider: ${reasonOf(cause)}`, { cause });
  }
}

function oidcParts({ Type, Config: config }: AclAuthMethod, keys: Keyring | undefined) {
  if (Type !== "OIDC" || config === undefined)
    throw new SteppeError("invalid", `unsupported auth-method type: ${Type}`);
  if (keys === undefined) throw new SteppeError("refused", "this region has no keyring");
  return { config, keys };
}

/** Programs that listen on loopback take whatever port is free. */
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
