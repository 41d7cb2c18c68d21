// Verifies login tokens, and talks to the JWT and OIDC providers that sign them.
import { createPublicKey } from "node:crypto";
import { createSecureContext, getCACertificates, type SecureContext } from "node:tls";
import { type Clock, SteppeError } from "@steppe/model";
import type { AclAuthMethodConfig } from "@steppe/proto";
import { excerpt, readBody } from "@steppe/runtime/http-reply";
import { requestOutside } from "@steppe/runtime/http-request";
import { createRemoteJWKSet, customFetch, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from "jose";
import * as openid from "openid-client";
import { ANY_TIME_S, checkLoginTimes, ID_TOKEN_NOT_BEFORE_SKEW_S } from "./token-times.ts";

const TIMEOUT_S = 10;
/** Key sets, discovery documents and tokens have a few kB. */
const REPLY_BYTES_MAX = 2 ** 20;

/** The claims of a valid token. Rejects with `unauthenticated` and the reason, also when the provider is at fault. */
export async function verifyToken(config: AclAuthMethodConfig, token: string, clock: Clock): Promise<JWTPayload> {
  try {
    const claims = await signedClaims(config, token);
    checkLoginTimes(claims, config, clock.wallNs() / 1e9);
    return claims;
  } catch (cause) {
    throw new SteppeError("unauthenticated", `unable to validate provided token: ${reasonOf(cause)}`, { cause });
  }
}

/** Checks the signature, audience and issuer. */
async function signedClaims(config: AclAuthMethodConfig, token: string): Promise<JWTPayload> {
  const algorithms = algorithmsOf(config);
  const options = {
    algorithms,
    clockTolerance: ANY_TIME_S,
    ...(config.BoundAudiences.length > 0 && { audience: config.BoundAudiences }),
    ...(config.BoundIssuer.length > 0 && { issuer: config.BoundIssuer }),
  };
  const problems: unknown[] = [];
  for (const keys of await keysOf(config)) {
    try {
      return (await jwtVerify(token, keys, options)).payload;
    } catch (error) {
      // Try the next key after any failure, including a key that does not fit the token's algorithm.
      problems.push(error);
    }
  }
  throw problems[0] ?? new Error("the auth method has no validation key");
}

function algorithmsOf({ SigningAlgs }: AclAuthMethodConfig): string[] {
  return SigningAlgs.length === 0 ? ["RS256"] : [...SigningAlgs];
}

async function keysOf(config: AclAuthMethodConfig): Promise<JWTVerifyGetKey[]> {
  const { JWTValidationPubKeys: pems, JWKSURL, JWKSCACert } = config;
  // Each PEM may be a bare key or a certificate.
  if (pems.length > 0) return pems.map((pem) => async () => createPublicKey(pem));
  if (JWKSURL !== "") return [remoteKeys(JWKSURL, JWKSCACert)];
  const { jwks_uri: url } = (await openidProvider(config)).serverMetadata();
  return url === undefined ? [] : [remoteKeys(url, config.DiscoveryCaPem.join("\n"))];
}

function remoteKeys(url: string, authority: string): JWTVerifyGetKey {
  return createRemoteJWKSet(new URL(url), {
    timeoutDuration: TIMEOUT_S * 1000,
    [customFetch]: fetchTrusting(authority),
  });
}

/** Fetches the provider's discovery document. Rejects with `refused` if discovery fails. */
export async function openidProvider(config: AclAuthMethodConfig): Promise<openid.Configuration> {
  const { OIDCDiscoveryURL, OIDCClientID, OIDCClientSecret, DiscoveryCaPem } = config;
  const url = new URL(OIDCDiscoveryURL);
  // The library has one tolerance for all time claims. Pass the widest, which is for `nbf`; `checkIdTokenTimes` applies
  // the stricter limits for `exp` and `iat`.
  const metadata = {
    id_token_signed_response_alg: algorithmsOf(config)[0] ?? "RS256",
    [openid.clockTolerance]: ID_TOKEN_NOT_BEFORE_SKEW_S,
  };
  const authentication = OIDCClientSecret === "" ? openid.None() : openid.ClientSecretPost(OIDCClientSecret);
  // Verify the signatures of tokens, because the connection to the provider may be tampered with.
  const execute = [openid.enableNonRepudiationChecks];
  if (url.protocol === "http:") execute.push(openid.allowInsecureRequests);
  const send = withBasicFallback(fetchTrusting(DiscoveryCaPem.join("\n")));
  const options = { timeout: TIMEOUT_S, execute, [openid.customFetch]: send };
  try {
    return await openid.discovery(url, OIDCClientID || "steppe", metadata, authentication, options);
  } catch (cause) {
    throw new SteppeError("refused", `OIDC discovery at ${OIDCDiscoveryURL} failed: ${reasonOf(cause)}`, {
      cause,
    });
  }
}

/** Retries with basic authentication, the only kind that providers must support, if a posted secret is rejected. */
function withBasicFallback(send: Fetch): Fetch {
  return async (url, options) => {
    const response = await send(url, options);
    const body = new URLSearchParams(options.body instanceof URLSearchParams ? options.body : "");
    if (![400, 401].includes(response.status) || !body.has("client_secret")) return response;
    const login = ["client_id", "client_secret"].map((name) => encodeURIComponent(body.get(name) ?? "")).join(":");
    const headers = new Headers(options.headers);
    headers.set("authorization", `Basic ${btoa(login)}`);
    body.delete("client_secret");
    const second = await send(url, { ...options, headers, body });
    return second.ok ? second : response;
  };
}

/** The URL of the provider's login page. Throws `refused` if the discovery document has no usable URL. */
export function authorizationUrl(provider: openid.Configuration, parameters: Record<string, string>): URL {
  try {
    return openid.buildAuthorizationUrl(provider, parameters);
  } catch (cause) {
    throw new SteppeError("refused", `the provider's discovery document is unusable: ${reasonOf(cause)}`, { cause });
  }
}

export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof SteppeError) return error.message;
  return excerpt(error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message);
}

interface FetchOptions {
  readonly method?: string;
  readonly headers: Headers | Record<string, string>;
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

type Fetch = (url: string, options: FetchOptions) => Promise<Response>;

/** Kept, because parsing those hundreds of certificates blocks the server for longer than a login takes. */
let usualContext: SecureContext | undefined;

/** Without a CA, trusts Node's and the system's CAs. */
function contextTrusting(authority: string): SecureContext {
  if (authority !== "") return createSecureContext({ ca: authority });
  usualContext ??= createSecureContext({ ca: [...getCACertificates("default"), ...getCACertificates("system")] });
  return usualContext;
}

/** A `fetch` that trusts the given CA; Node's own `fetch` has no such option. */
function fetchTrusting(authority: string): Fetch {
  return async (url, { method = "GET", headers, body, signal }) => {
    const reply = await requestOutside(url, {
      method,
      headers: Object.fromEntries(new Headers(headers)),
      signal,
      environment: process.env,
      body: body === undefined || body === null ? undefined : String(body),
      tls: { secureContext: contextTrusting(authority) },
    });
    const received = await readBody(reply, REPLY_BYTES_MAX);
    const fields = Object.entries(reply.headers).map(([name, value]) => [name, String(value)] as [string, string]);
    // `Response` refuses even an empty body with the statuses 204, 205 and 304.
    return new Response(received.length === 0 ? null : received, { status: reply.statusCode ?? 500, headers: fields });
  };
}
