// The way to one agent: its path prefix, its password, TLS, and a proxy.
import type { RequestOptions } from "node:https";
import { basicAuth, parseAddress, placeOf, shownAddress } from "./address.ts";
import type { ClientOptions, Environment, TlsOptions } from "./options.ts";
import { proxyFor, proxyHeaders, tunnelingAgent } from "./proxy.ts";
import { followingRedirects } from "./redirects.ts";
import type { Agent, Transport } from "./transport.ts";
import { fetchTransport, nodeTransport } from "./transports.ts";

/** Browsers have no `process`, though a bundler can give them a stand-in. */
export const isNode = (): boolean => globalThis.process?.versions?.node !== undefined;

export type ReadFile = (path: string) => Uint8Array;

export interface ReachableAgent extends Agent {
  /** The URL for a path, and the options with which `ws` opens it. Only on Node. */
  readonly upgrade: (path: string) => [url: string, options: RequestOptions];
}

export function agentAt(
  given: string,
  { tls = {}, httpAuth, env = {} }: ClientOptions,
  readFile?: ReadFile,
): ReachableAgent {
  const [url, address] = [parseAddress(given), shownAddress(given)];
  if (url === undefined) throw new TypeError(`an agent's address must be an HTTP URL, got ${JSON.stringify(address)}`);
  const home = url.protocol === "unix:" ? new URL("http://localhost") : url;
  const prefix = home.pathname.replace(/\/$/, "");
  const login = basicAuth("authorization", home, httpAuth ?? env.NOMAD_HTTP_AUTH);
  const own = isNode() ? requestOptions(url, tls, env, readFile) : {};
  function sendTo(to: URL): Transport {
    const [options, proxy] = [to === home ? own : requestOptions(to, tls, env, readFile), proxyFor(to, env)];
    if (proxy === undefined) return nodeTransport(options);
    if (to.protocol === "https:") return nodeTransport({ ...options, agent: tunnelingAgent(proxy, to) });
    const send = nodeTransport(placeOf(proxy));
    const headers = { host: to.host, ...proxyHeaders(proxy) };
    return (it) => send({ ...it, url: `${to.origin}${it.url}`, headers: { ...it.headers, ...headers } });
  }
  const send: Transport = isNode()
    ? followingRedirects(home, Boolean(own.cert), sendTo)
    : (it) => fetchTransport({ ...it, url: `${home.origin}${it.url}` });
  return {
    address,
    send: (it) => send({ ...it, url: `${prefix}${it.url}`, headers: { ...login, ...it.headers } }),
    upgrade(path) {
      const [{ protocol: _, socketPath, ...options }, proxy] = [own, proxyFor(home, env)];
      // `ws` drops `socketPath`, and a `ws+unix:` URL cannot hold every path.
      const createConnection = () => process.getBuiltinModule("node:net").createConnection(socketPath as string);
      const way = socketPath ? { createConnection } : proxy && { agent: tunnelingAgent(proxy, home) };
      return [`${home.origin}${prefix}${path}`, { ...options, ...way, headers: login }];
    },
  };
}

/** The options of `node:http` that reach an address. `readFile` reads certificates and keys. */
export function requestOptions(
  url: URL,
  tls: TlsOptions,
  env: Environment,
  readFile: ReadFile = (path) => process.getBuiltinModule("node:fs").readFileSync(path),
): RequestOptions {
  if (url.protocol === "unix:") return { protocol: "http:", socketPath: decodeURIComponent(url.pathname) };
  if (url.protocol !== "https:") return placeOf(url);
  const pem = (given: string | Uint8Array | undefined): Buffer | undefined => {
    if (!given) return undefined;
    return Buffer.from(typeof given === "string" && !given.includes("-----BEGIN") ? readFile(given) : given);
  };
  const { readdirSync, statSync } = process.getBuiltinModule("node:fs");
  const folder = tls.caPath ?? env.NOMAD_CAPATH;
  const inFolder = (): Buffer[] =>
    readdirSync(folder as string, { recursive: true, encoding: "utf8" })
      .map((name) => `${folder}/${name}`)
      .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
      .map((path) => Buffer.from(readFile(path)));
  return {
    ...placeOf(url),
    ca: pem(tls.ca ?? env.NOMAD_CACERT) ?? (folder ? inFolder() : undefined),
    cert: pem(tls.cert ?? env.NOMAD_CLIENT_CERT),
    key: pem(tls.key ?? env.NOMAD_CLIENT_KEY),
    servername: (tls.serverName ?? env.NOMAD_TLS_SERVER_NAME) || undefined,
    rejectUnauthorized: !(tls.skipVerify ?? /^(1|t|true)$/i.test(env.NOMAD_SKIP_VERIFY ?? "")),
  };
}
