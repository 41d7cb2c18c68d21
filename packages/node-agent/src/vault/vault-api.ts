// A client for the parts of Vault's HTTP API that the agent uses.

import * as v from "valibot";
import type { VaultConfig } from "../config.ts";
import { type ApiCall, ApiError, JsonApi, urlPath } from "../json-api.ts";
import * as is from "../shape.ts";

/** A task's access to Vault. */
export interface VaultAccess {
  readonly api: VaultApi;
  /** Returns the task's current token. */
  readonly token: () => string;
  /** The task is notified of a new token once the listener's promise has resolved. */
  onNewToken(listener: () => Promise<void>): void;
}

export interface VaultToken {
  readonly token: string;
  readonly renewable: boolean;
  /** The token's TTL, or 0 if it never expires. */
  readonly leaseMs: number;
}

/** Durations are in seconds. */
const TOKEN = is.object({
  client_token: is.id,
  renewable: v.boolean(),
  lease_duration: is.count,
  accessor: v.nullish(v.string()),
  policies: v.nullish(v.array(v.string())),
  metadata: v.nullish(is.map(v.string())),
});
const SECRET = is.object({
  request_id: v.string(),
  lease_id: v.string(),
  lease_duration: is.count,
  renewable: v.boolean(),
  data: v.nullish(is.map(v.unknown())),
  warnings: v.nullish(v.array(v.string())),
  auth: v.nullish(TOKEN),
});
const AUTH = is.object({ auth: TOKEN });
const LIST = is.object({ data: is.object({ keys: v.nullish(v.array(v.string())) }) });
const MOUNT = is.object({
  data: is.object({ path: v.string(), options: v.nullish(is.object({ version: v.nullish(v.string()) })) }),
});
/** A sealed Vault does not name its cluster. */
const STATUS = is.object({ version: is.name, cluster_id: v.nullish(is.name), cluster_name: v.nullish(is.name) });

export type VaultSecret = v.InferInput<typeof SECRET>;

/** A path in a KV v2 engine, split into the engine's mount and the rest. */
export interface VersionedPath {
  readonly mount: string;
  readonly rest: string;
}

export class VaultApi {
  readonly #api: JsonApi;
  readonly #config: VaultConfig;

  /** Throws when a certificate cannot be read. */
  constructor(config: VaultConfig) {
    this.#api = new JsonApi(config);
    this.#config = config;
  }

  get config(): VaultConfig {
    return this.#config;
  }

  /** Exchanges a task's signed workload identity for a Vault token. */
  async login(jwt: string, role: string): Promise<VaultToken> {
    const body = { jwt, ...(role !== "" && { role }) };
    return tokenOf(await this.#call("POST", `auth/${urlPath(this.#config.jwtPath)}/login`, "", AUTH, { body }));
  }

  /** Creates a token for a task, as a child of the agent's token. */
  async childToken(name: string, policies: readonly string[], role: string): Promise<VaultToken> {
    const path = role === "" ? "auth/token/create" : `auth/token/create/${urlPath(role)}`;
    const body = { display_name: name, ...(policies.length > 0 && { policies }) };
    return tokenOf(await this.#call("POST", path, this.#config.token, AUTH, { body }));
  }

  async renew(token: string): Promise<VaultToken> {
    return tokenOf(await this.#call("POST", "auth/token/renew-self", token, AUTH, { body: {} }));
  }

  /** Throws an `ApiError` with status 404 if the secret does not exist. */
  async read(path: string, token: string, signal: AbortSignal, query: ApiCall["query"] = {}): Promise<VaultSecret> {
    return this.#call("GET", urlPath(path), token, SECRET, { signal, query });
  }

  /** Undefined for a write that returns nothing. */
  async write(path: string, body: object, token: string, signal: AbortSignal): Promise<VaultSecret | undefined> {
    return (await this.#call("PUT", urlPath(path), token, v.nullish(SECRET), { body, signal })) ?? undefined;
  }

  async list(path: string, token: string, signal: AbortSignal): Promise<readonly string[]> {
    const { data } = await this.#call("GET", urlPath(path), token, LIST, { query: { list: "true" }, signal });
    return data.keys ?? [];
  }

  /** Resolves with the new lease duration, in seconds. */
  async renewLease(id: string, token: string, signal: AbortSignal): Promise<number> {
    const body = { lease_id: id };
    const answer = await this.#call("PUT", "sys/leases/renew", token, SECRET, { body, signal });
    return answer.lease_duration;
  }

  async versioned(path: string, token: string, signal: AbortSignal): Promise<VersionedPath | undefined> {
    try {
      const { data } = await this.#call("GET", `sys/internal/ui/mounts/${urlPath(path)}`, token, MOUNT, { signal });
      const { path: mount, options } = data;
      return options?.version === "2" ? { mount, rest: `${path}/`.slice(mount.length).replace(/\/$/, "") } : undefined;
    } catch (error) {
      // A token that may read a secret may still be denied this lookup. The path is then used as written.
      if (error instanceof ApiError && error.status >= 400 && error.status < 500) return undefined;
      throw error;
    }
  }

  /** Needs no token. */
  async status(
    signal: AbortSignal,
  ): Promise<{ readonly version: string; readonly clusterId: string; readonly clusterName: string }> {
    const { version, cluster_id, cluster_name } = await this.#call("GET", "sys/seal-status", "", STATUS, { signal });
    return { version: version.replace("Vault ", ""), clusterId: cluster_id ?? "", clusterName: cluster_name ?? "" };
  }

  async #call<T>(method: string, path: string, token: string, shape: is.Shape<T>, call: ApiCall): Promise<T> {
    const headers = { "X-Vault-Request": "true", "X-Vault-Token": token, "X-Vault-Namespace": this.#config.namespace };
    return (await this.#api.call(method, `/v1/${path}`, shape, { ...call, headers })).body;
  }
}

function tokenOf({ auth }: v.InferInput<typeof AUTH>): VaultToken {
  return { token: auth.client_token, renewable: auth.renewable, leaseMs: auth.lease_duration * 1000 };
}
