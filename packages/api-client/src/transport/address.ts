// The parts of an agent's or a proxy's address.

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

export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, "");

export function placeOf(url: URL): { protocol: string; host: string; port: string } {
  return { protocol: url.protocol, host: hostOf(url), port: url.port || (url.protocol === "https:" ? "443" : "80") };
}

/** The header for the URL's user and password, or else for `fallback`, which is `USER` or `USER:PASSWORD`. */
export function basicAuth(header: string, { username, password }: URL, fallback = ""): Record<string, string> {
  const given = encodeURI(fallback.includes(":") ? fallback : `${fallback}:`);
  const login = username || password ? `${username}:${password}` : given;
  // Not `decodeURIComponent`: `btoa` takes bytes, and a password may have a bare `%`.
  const bytes = login.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return login === ":" ? {} : { [header]: `Basic ${btoa(bytes)}` };
}
