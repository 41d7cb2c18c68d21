import type { Endpoint } from "@steppe/server";
/** A network address of this machine, as returned by `os.networkInterfaces`. */
export interface InterfaceAddress {
  readonly address: string;
  readonly family: "IPv4" | "IPv6";
  /** True for a loopback address. */
  readonly internal: boolean;
}

/** Reads `host`, `host:port`, `[v6]`, `[v6]:port` or a bare IPv6 address; undefined when it is none of them. */
export function parseEndpoint(text: string, defaultPort: number): Endpoint | undefined {
  if (/^[0-9a-fA-F:.]*:[0-9a-fA-F:.]*:[0-9a-fA-F:.]*$/.test(text)) return { host: text, port: defaultPort };
  const found = /^(?:\[([0-9a-fA-F:.]+(?:%[\w.-]+)?)\]|([\w.-]+))(?::(\d{1,5}))?$/.exec(text);
  if (found === null) return undefined;
  const port = found[3] === undefined ? defaultPort : Number(found[3]);
  return port > 65_535 ? undefined : { host: found[1] ?? found[2] ?? "", port };
}

/** Explains why `text` is not a valid address. The caller puts the option's name in front. */
export function describeBadAddress(text: string): string {
  if (text.includes("provider="))
    return `asks for cloud discovery, which is not supported: list the addresses instead of ${text}`;
  if (/\s/.test(text.trim())) return `must be one address, not ${JSON.stringify(text)}`;
  return `must be a host or host:port, not ${JSON.stringify(text)}`;
}

export const LOOPBACK = "127.0.0.1";

const PRIVATE_IPV4 = /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.)/;

/** The host to advertise for a listener: `bind` itself or, for a wildcard, the first private IPv4 address. */
export function advertisedHost(bind: string, interfaces: readonly InterfaceAddress[]): string {
  if (bind !== "0.0.0.0" && bind !== "::") return bind;
  const found = interfaces.find((each) => each.family === "IPv4" && !each.internal && PRIVATE_IPV4.test(each.address));
  return found?.address ?? LOOPBACK;
}
