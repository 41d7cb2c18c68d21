// What a well-behaved identity provider signs and replies.
import { CompactSign, exportJWK, exportSPKI, generateKeyPair } from "jose";

const { publicKey, privateKey } = await generateKeyPair("RS256");

export const PUBLIC_KEY: string = await exportSPKI(publicKey);
export const CALLBACK = "http://127.0.0.1:4649/oidc/callback";
export const DISCOVERY = "/.well-known/openid-configuration";
export const NONCE = "nonce";

/** The time claims of a JWT. Numbers are seconds from now; anything else is signed as it is. */
export type Times = Readonly<Partial<Record<"iat" | "nbf" | "exp", unknown>>>;

export function signJwt(iss: string, times: Times = { iat: 0, exp: 3600 }): Promise<string> {
  const nowS = Math.floor(Date.now() / 1000);
  const dated = Object.entries(times).map(([name, it]) => [name, typeof it === "number" ? nowS + it : it]);
  const claims = { iss, aud: "steppe", sub: "ann", nonce: NONCE, ...Object.fromEntries(dated) };
  return new CompactSign(Buffer.from(JSON.stringify(claims))).setProtectedHeader({ alg: "RS256" }).sign(privateKey);
}

/** By path. */
export async function providerReplies(issuer: string, times?: Times): Promise<Record<string, unknown>> {
  return {
    [DISCOVERY]: {
      issuer,
      jwks_uri: `${issuer}/jwks`,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      userinfo_endpoint: `${issuer}/userinfo`,
    },
    "/jwks": { keys: [await exportJWK(publicKey)] },
    "/token": { access_token: "a", token_type: "Bearer", id_token: await signJwt(issuer, times) },
    "/userinfo": { sub: "ann" },
  };
}

export interface Reply {
  readonly status: number;
  readonly text: string;
}

/** A PUT with a management token, to Steppe or to Nomad. */
export type Put = (path: string, body: object) => Promise<Reply>;

/** Creates an auth method that admits everybody whom the provider vouches for, and returns its name. */
async function createMethod(put: Put, Type: string, Config: object): Promise<string> {
  const Name = crypto.randomUUID();
  for (const { status, text } of [
    await put("/v1/acl/auth-method", { Name, Type, TokenLocality: "local", MaxTokenTTL: "1h", Config }),
    await put("/v1/acl/binding-rule", { AuthMethod: Name, BindType: "management" }),
  ]) {
    if (status !== 200) throw new TypeError(`the auth method was not created: ${text}`);
  }
  return Name;
}

export async function logInByJwt(put: Put, config: object, times?: Times): Promise<Reply> {
  const AuthMethodName = await createMethod(put, "JWT", config);
  return put("/v1/acl/login", { AuthMethodName, LoginToken: await signJwt("ci", times) });
}

export async function logInByOidc(put: Put, issuer: string): Promise<Reply> {
  const AuthMethodName = await createMethod(put, "OIDC", {
    OIDCDiscoveryURL: issuer,
    OIDCClientID: "steppe",
    OIDCClientSecret: "secret",
    AllowedRedirectURIs: [CALLBACK],
  });
  const login = { AuthMethodName, RedirectURI: CALLBACK, ClientNonce: NONCE };
  const begun = await put("/v1/acl/oidc/auth-url", login);
  if (begun.status !== 200) return begun;
  const State = new URL(JSON.parse(begun.text).AuthURL).searchParams.get("state");
  return put("/v1/acl/oidc/complete-auth", { ...login, State, Code: "code" });
}
