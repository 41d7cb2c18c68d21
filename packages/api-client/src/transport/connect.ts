// Turns the options of a client, and Nomad's environment variables, into the address and TLS settings of a transport.
import type { RequestOptions } from "node:https";
import { Failover } from "./failover.ts";
import type { ClientOptions, Environment, Settings, TlsOptions } from "./options.ts";
import { RETRY_FOR_MS } from "./overload.ts";
import type { Agent, Transport } from "./transport.ts";
import { fetchTransport, nodeTransport } from "./transports.ts";

export const DEFAULT_ADDRESS = "http://127.0.0.1:4646";

/** Browsers have no `process`, though a bundler can give them a stand-in. */
export const isNode = (): boolean => globalThis.process?.versions?.node !== undefined;

export function connectionOf(options: ClientOptions): Settings & { readonly transport: Transport } {
  const { address, tls = {}, retryForMs = RETRY_FOR_MS, env = isNode() ? process.env : {}, ...settings } = options;
  const fallback = env.NOMAD_ADDR || (isNode() ? DEFAULT_ADDRESS : location.origin);
  const agents = [address ?? fallback].flat().map((it) => agentAt(it, tls, env));
  if (agents.length === 0) throw new TypeError("address must name at least one agent");
  if (!(retryForMs >= 0)) throw new TypeError(`retryForMs must be a number of at least 0, got ${retryForMs}`);
  return {
    ...settings,
    region: settings.region ?? env.NOMAD_REGION,
    namespace: settings.namespace ?? env.NOMAD_NAMESPACE,
    token: settings.token ?? env.NOMAD_TOKEN,
    transport: new Failover(agents, retryForMs).send,
  };
}

/** Accepts `host:port` too. Undefined if the address is no URL of HTTP or of a Unix socket. */
export function parseAddress(address: string): URL | undefined {
  const given = address.includes("://") ? address : `http://${address}`;
  // A socket's path is plain text, in which `?`, `#` and `%` mean nothing.
  const text = given.startsWith("unix://") ? given.replace(/(?<=\/)[^/]+/g, encodeURIComponent) : given;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url && ["http:", "https:", "unix:"].includes(url.protocol) ? url : undefined;
}

/** For messages. Not by the URL parser: a password with `/` or `#` makes the address invalid, or becomes its path. */
export function shownAddress(address: string): string {
  return address.replace(/^(\w+:\/\/)?(?:[^/]*:(?!\/\/).*|[^/]+)@/s, "$1");
}

/** The options of `node:http` that reach an address. `readFile` reads certificates and keys. */
export function requestOptions(
  url: URL,
  tls: TlsOptions,
  env: Environment,
  readFile: (path: string) => Uint8Array = (path) => process.getBuiltinModule("node:fs").readFileSync(path),
): RequestOptions {
  if (url.protocol === "unix:") return { protocol: "http:", socketPath: decodeURIComponent(url.pathname) };
  const isSecure = url.protocol === "https:";
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const place = { protocol: url.protocol, host, port: url.port || (isSecure ? "443" : "80") };
  if (!isSecure) return place;
  const pem = (given: string | Uint8Array | undefined): Buffer | undefined => {
    if (!given) return undefined;
    return Buffer.from(typeof given === "string" && !given.includes("-----BEGIN") ? readFile(given) : given);
  };
  const folder = tls.caPath ?? env.NOMAD_CAPATH;
  const inFolder = (path: string): Buffer[] =>
    process
      .getBuiltinModule("node:fs")
      .readdirSync(path)
      .map((name) => Buffer.from(readFile(`${path}/${name}`)));
  return {
    ...place,
    ca: pem(tls.ca ?? env.NOMAD_CACERT) ?? (folder ? inFolder(folder) : undefined),
    cert: pem(tls.cert ?? env.NOMAD_CLIENT_CERT),
    key: pem(tls.key ?? env.NOMAD_CLIENT_KEY),
    servername: (tls.serverName ?? env.NOMAD_TLS_SERVER_NAME) || undefined,
    rejectUnauthorized: !(tls.skipVerify ?? /^(1|t|true)$/i.test(env.NOMAD_SKIP_VERIFY ?? "")),
  };
}

/** A path in the address, as behind a proxy, precedes the path of each request. */
export function agentAt(given: string, tls: TlsOptions, env: Environment): Agent {
  const [url, address] = [parseAddress(given), shownAddress(given)];
  if (url === undefined) throw new TypeError(`an agent's address must be an HTTP URL, got ${JSON.stringify(address)}`);
  const prefix = url.protocol === "unix:" ? "" : url.pathname.replace(/\/$/, "");
  if (!isNode()) return { address, send: (it) => fetchTransport({ ...it, url: `${url.origin}${prefix}${it.url}` }) };
  const options = requestOptions(url, tls, env);
  // By default an agent allows 100 connections from one address, and idle ones count.
  const { Agent: Pool } = process.getBuiltinModule(options.protocol === "https:" ? "node:https" : "node:http");
  const send = nodeTransport({ ...options, agent: new Pool({ keepAlive: true, maxFreeSockets: 16, timeout: 5_000 }) });
  const login = Buffer.from(decodeURIComponent(`${url.username}:${url.password}`)).toString("base64");
  const basic = url.username ? { authorization: `Basic ${login}` } : {};
  return { address, send: (it) => send({ ...it, headers: { ...basic, ...it.headers }, url: `${prefix}${it.url}` }) };
}
