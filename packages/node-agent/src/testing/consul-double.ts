// A test double of Consul. test/integrations/consul-contract.ts checks it against the real Consul.
import { type JsonBody, type JsonReply, type JsonRequest, type JsonServer, startJsonServer } from "./json-server.ts";

export interface Registered extends JsonBody {
  readonly Name: string;
  readonly Tags?: readonly string[];
  readonly Checks: readonly (JsonBody & { readonly CheckID: string })[];
}

export interface ConsulDouble extends JsonServer {
  setKey(key: string, value: string): void;
  /** Bodies of registrations, by ID. */
  readonly services: Map<string, Registered>;
  /** The reported status of each check, by ID. */
  readonly checks: Map<string, string>;
}

export async function startConsulDouble(token: string): Promise<ConsulDouble> {
  const keys = new Map<string, string>();
  const services: ConsulDouble["services"] = new Map();
  const checks = new Map<string, string>();
  let index = 1;
  let changed = Promise.withResolvers<void>();
  const change = () => {
    index += 1;
    changed.resolve();
    changed = Promise.withResolvers();
  };

  async function read(body: unknown, isThere: boolean, { query }: JsonRequest): Promise<JsonReply | undefined> {
    if (Number(query.get("index") ?? 0) >= index) return undefined;
    return { status: isThere ? 200 : 404, headers: { "X-Consul-Index": String(index) }, body };
  }

  async function answer(request: JsonRequest): Promise<JsonReply> {
    const { method, path, query, headers, body } = request;
    if (headers["x-consul-token"] !== token) return { status: 403, body: "Permission denied" };
    const rest = (prefix: string) => (path.startsWith(prefix) ? path.slice(prefix.length) : undefined);
    if (method === "PUT") {
      const [gone, checked] = [rest("/v1/agent/service/deregister/"), rest("/v1/agent/check/update/")];
      if (gone !== undefined) services.delete(gone);
      else if (checked !== undefined) checks.set(checked, String(body.Status));
      else services.set(String(body.ID), body as Registered);
      change();
      return {};
    }
    if (path === "/v1/agent/services") return { body: Object.fromEntries(services) };
    if (path === "/v1/agent/self") return { body: { Config: { Version: "1.21.0", Datacenter: "dc1", Server: true } } };
    for (;;) {
      const waited = changed.promise;
      const found = await readable(request, rest, query);
      if (found !== undefined) return found;
      await waited;
    }
  }

  function readable(request: JsonRequest, rest: (prefix: string) => string | undefined, query: URLSearchParams) {
    const [key, service] = [rest("/v1/kv/"), rest("/v1/health/service/")];
    if (key !== undefined) {
      const found = [...keys].filter(([name]) => (query.has("recurse") ? name.startsWith(key) : name === key));
      found.sort(([a], [b]) => (a < b ? -1 : 1));
      const pairs = found.map(([Key, value]) => ({ Key, Value: Buffer.from(value).toString("base64") || null }));
      return read(pairs.length > 0 ? pairs : undefined, pairs.length > 0, request);
    }
    const all = [...services.values()];
    if (request.path === "/v1/catalog/services") {
      return read(Object.fromEntries(all.map(({ Name, Tags = [] }) => [Name, Tags])), true, request);
    }
    const tag = query.get("tag");
    const entries = all.filter(({ Name, Tags }) => Name === service && (tag === null || Tags?.includes(tag)));
    const Node = { ID: "c", Node: "consul-1", Address: "10.1.1.1", Datacenter: "dc1" };
    const shown = entries.map(({ Name: Service, Checks, ...it }) => ({
      Node,
      Service: { ...it, Service },
      Checks: Checks.map((check) => ({ ...check, Status: checks.get(check.CheckID) ?? "critical" })),
    }));
    return read(shown, true, request);
  }

  const server = await startJsonServer(answer);
  const setKey = (key: string, value: string) => {
    keys.set(key, value);
    change();
  };
  return { ...server, services, checks, setKey };
}
