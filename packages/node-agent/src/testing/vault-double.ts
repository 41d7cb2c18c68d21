// A test double of Vault. test/integrations/vault-contract.ts checks it against the real Vault. It has a KV v2 engine
// at `kv/`, a policy `db` that may read that engine, and a role `web` with that policy at `auth/jwt-nomad`.
import { type JsonBody, type JsonReply, type JsonRequest, type JsonServer, startJsonServer } from "./json-server.ts";

export interface VaultDouble extends JsonServer {
  /** Writes a new version below `kv/`. */
  putSecret(name: string, data: JsonBody): void;
  /** Bodies of the requests that made a token, by token. */
  readonly tokens: Map<string, JsonBody>;
  readonly renewed: string[];
  /** The lease duration of new and renewed tokens. */
  leaseSeconds: number;
}

const refusal = (status: number, ...errors: string[]): JsonReply => ({ status, body: { errors } });
const found = (data: object): JsonReply => ({
  body: { request_id: "r", lease_id: "", lease_duration: 0, renewable: false, data },
});
const DENIED = refusal(403, "permission denied");
const STATUS = { sealed: false, version: "2.0.1", cluster_id: "v", cluster_name: "vault" };

/** `token` may create child tokens, and `jwt` may log in. */
export async function startVaultDouble(token: string, jwt: string): Promise<VaultDouble> {
  const secrets = new Map<string, { readonly data: JsonBody; readonly metadata: { readonly version: number } }>();
  const tokens: VaultDouble["tokens"] = new Map();
  const renewed: string[] = [];
  let made = 0;

  const auth = (client_token: string) => ({
    body: { auth: { client_token, renewable: true, lease_duration: double.leaseSeconds } },
  });

  function createToken({ path, body }: JsonRequest): JsonReply {
    made += 1;
    tokens.set(`task-${made}`, { ...body, path });
    return auth(`task-${made}`);
  }

  function answer(request: JsonRequest): JsonReply {
    const { method, path, headers, body } = request;
    const given = String(headers["x-vault-token"] ?? "");
    if (path === "/v1/sys/seal-status") return { body: STATUS };
    if (path === "/v1/auth/jwt-nomad/login") {
      return body.jwt === jwt && body.role === "web" ? createToken(request) : refusal(400, "invalid token or role");
    }
    if (given === token) return path === "/v1/auth/token/create" ? createToken(request) : refusal(400, "unknown role");
    const grant = tokens.get(given);
    if (grant === undefined) return DENIED;
    if (path === "/v1/auth/token/renew-self") {
      renewed.push(given);
      return auth(given);
    }
    const mayRead = grant.role === "web" || [grant.policies].flat().includes("db");
    return mayRead && method === "GET" ? read(request) : DENIED;
  }

  function read({ path, query }: JsonRequest): JsonReply {
    if (`${path}/`.startsWith("/v1/sys/internal/ui/mounts/kv/"))
      return found({ path: "kv/", options: { version: "2" } });
    const [, kind, name = ""] = /^\/v1\/kv\/([^/]+)\/?(.*)$/.exec(path) ?? [];
    if (kind === undefined) return DENIED;
    if (kind === "metadata" && query.has("list")) return list(name === "" ? "" : `${name}/`);
    const secret = kind === "data" ? secrets.get(name) : undefined;
    return secret === undefined ? refusal(404) : found(secret);
  }

  function list(folder: string): JsonReply {
    const below = [...secrets.keys()].filter((name) => name.startsWith(folder));
    const keys = new Set(below.map((name) => name.slice(folder.length).replace(/\/.*/, "/")));
    return keys.size === 0 ? refusal(404) : found({ keys: [...keys].sort() });
  }

  function putSecret(name: string, data: JsonBody): void {
    secrets.set(name, { data, metadata: { version: (secrets.get(name)?.metadata.version ?? 0) + 1 } });
  }

  const server = await startJsonServer(answer);
  const double: VaultDouble = { ...server, putSecret, tokens, renewed, leaseSeconds: 3600 };
  return double;
}
