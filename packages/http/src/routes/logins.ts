import { readWrite } from "@steppe/api";
import { toJson } from "@steppe/model";
import type {
  AclLoginRequest,
  AclOidcAuthUrlRequest,
  AclOidcCompleteAuthRequest,
  AclTokenResponse,
} from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put, type Resource } from "../resource.ts";

/** Whoever asks here has no token yet. */
export const loginResources: readonly Resource[] = [
  fixed("/v1/acl/login", put(login)),
  fixed("/v1/acl/oidc/auth-url", put(authUrl)),
  fixed("/v1/acl/oidc/complete-auth", put(completeAuth)),
];

async function login(exchange: HttpExchange): Promise<void> {
  const request = await readWrite<AclLoginRequest>(exchange, "AclLoginRequest");
  return answer(exchange, await exchange.services(request.Write).acl.login(request, exchange));
}

async function authUrl(exchange: HttpExchange): Promise<void> {
  const request = await readWrite<AclOidcAuthUrlRequest>(exchange, "AclOidcAuthUrlRequest");
  const { AuthURL } = await exchange.services(request.Write).acl.oidcAuthUrl(request, exchange);
  return exchange.json(JSON.stringify({ AuthURL }));
}

async function completeAuth(exchange: HttpExchange): Promise<void> {
  const request = await readWrite<AclOidcCompleteAuthRequest>(exchange, "AclOidcCompleteAuthRequest");
  return answer(exchange, await exchange.services(request.Write).acl.oidcCompleteAuth(request, exchange));
}

function answer(exchange: HttpExchange, { Token, Meta }: AclTokenResponse): void | Promise<void> {
  exchange.header("X-Nomad-Index", String(Meta?.Index ?? 0));
  return exchange.json(toJson("AclToken", Token ?? {}));
}
