/** `host:port`, with an IPv6 address in brackets. */
export function joinAddress(host: string, port: number | string): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
