// Forward proxies, with the rules of Go's HTTP client, which Nomad's CLI has. Only Node gets here.
//
// `proxy-from-env` 2.1 has other rules: it proxies loopback, reads `ALL_PROXY`, and its `NO_PROXY` covers neither CIDR
// ranges nor a name's subdomains. `https-proxy-agent` 9.1 imports `net`, `tls` and `kerberos`, which a user's browser
// bundle of the client would have to resolve. Node's own `proxyEnv` needs Node 24.

import type { Agent, ClientRequestArgs } from "node:http";
import type { RequestOptions } from "node:https";
import type { Duplex } from "node:stream";
import type { ConnectionOptions } from "node:tls";
import { own } from "@steppe/proto/own";
import { basicAuth, hostOf, parseAddress, placeOf, shownAddress } from "./address.ts";
import type { Environment } from "./options.ts";
import { newAgent } from "./transports.ts";

const NEVER_PROXIED = "localhost,127.0.0.0/8,::1";
const TUNNEL_TIMEOUT_MS = 30_000;

/** The proxy for a URL, by `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, or the same in lower case. */
export function proxyFor(url: URL, env: Environment): URL | undefined {
  const variable = (name: string): string => own(env, name.toUpperCase()) || own(env, name.toLowerCase()) || "";
  const name = `${url.protocol.slice(0, -1).toUpperCase()}_PROXY`;
  if (variable(name) === "") return undefined;
  const exceptions = `${NEVER_PROXIED},${variable("NO_PROXY")}`.toLowerCase().split(",");
  if (exceptions.some((it) => it.trim() !== "" && covers(it.trim(), url))) return undefined;
  const proxy = parseAddress(variable(name));
  if (proxy?.protocol.startsWith("http")) return proxy;
  throw new TypeError(`${name} must be an HTTP URL, got ${JSON.stringify(shownAddress(variable(name)))}`);
}

/** An entry is `*`, a CIDR range, an IP address, a domain with its subdomains, or after a dot only those; then a port. */
function covers(entry: string, url: URL): boolean {
  const { BlockList, isIP } = process.getBuiltinModule("node:net");
  const [, named = entry, port] = isIP(entry) ? [] : (/^\[?(.*?)\]?(?::(\d+))?$/.exec(entry) ?? []);
  if (port !== undefined && port !== placeOf(url).port) return false;
  const [host, [first = "", bits]] = [hostOf(url), named.split("/")];
  if (!isIP(first)) return named === "*" || host === named || host.endsWith(named.replace(/^(\*?\.)?/, "."));
  const [range, widest] = [new BlockList(), isIP(first) === 4 ? 32 : 128];
  const family = (address: string) => (isIP(address) === 4 ? "ipv4" : "ipv6");
  if (Number(bits ?? 0) <= widest) range.addSubnet(first, Number(bits || widest), family(first));
  return range.check(host, family(host));
}

export const proxyHeaders = (proxy: URL): Record<string, string> => basicAuth("proxy-authorization", proxy);

/** Reaches `url` by CONNECT. TLS runs inside the tunnel, so the proxy sees neither token nor password. */
export function tunnelingAgent(proxy: URL, url: URL): Agent {
  const agent = newAgent(url.protocol);
  const path = `${url.hostname}:${placeOf(url).port}`;
  const { request } = process.getBuiltinModule(proxy.protocol === "https:" ? "node:https" : "node:http");
  const headers = { host: path, ...proxyHeaders(proxy) };
  const asked: RequestOptions = { ...placeOf(proxy), method: "CONNECT", path, headers, agent: false };
  agent.createConnection = (options: ClientRequestArgs, done?: (error: Error | null, socket: Duplex) => void) => {
    const sent = request({ ...asked, servername: /[a-z]$/.test(proxy.hostname) ? proxy.hostname : "" });
    const fail = (error: Error): void => done?.(error, sent.socket as Duplex);
    sent.setTimeout(TUNNEL_TIMEOUT_MS, () => sent.socket?.destroy(new Error(`the proxy ${proxy.host} is silent`)));
    sent.on("error", fail).end();
    sent.on("connect", ({ statusCode }, socket) => {
      if (statusCode !== 200) {
        socket.destroy();
        return fail(new Error(`the proxy ${proxy.host} refused the connection with status ${statusCode}`));
      }
      socket.setTimeout(0);
      if (url.protocol !== "https:") return done?.(null, socket);
      const secure = process.getBuiltinModule("node:tls").connect({ ...(options as ConnectionOptions), socket });
      secure.once("error", fail).once("secureConnect", () => done?.(null, secure.off("error", fail)));
    });
    return undefined;
  };
  return agent;
}
