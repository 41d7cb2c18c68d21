/** `host:port`, with an IPv6 address in brackets. */
export function joinAddress(host: string, port: number | string): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Any name other than `localhost` may resolve to another address. */
export function isLoopback(host: string | undefined): boolean {
  return /^(localhost|(::ffff:)?127(\.\d+){3}|::1)$/i.test(host ?? "");
}
