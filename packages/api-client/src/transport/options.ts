/** Settings of a client, which each call can override. */
export interface Settings {
  /** Default: the agent's own. On lists and events, `*` is all regions. */
  readonly region?: string | undefined;
  /** Default: `default`. On lists and events, `*` is all namespaces. */
  readonly namespace?: string | undefined;
  /** The secret ID of an ACL token. */
  readonly token?: string | undefined;
  /** Any server may answer a read, and a read replica may answer for an unreachable region. */
  readonly stale?: boolean | undefined;
  /** How long a write may wait for an unreachable region, such as `10m`. A write that waits rejects with `queued`. */
  readonly queue?: string | undefined;
  /** How long an agent may stay silent, beyond the wait of a blocking query, before it counts as failed. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
  /** How long to keep trying after a request first fails. With 0, each address is tried once. Default: 30 s. */
  readonly retryForMs?: number | undefined;
  /** Further headers, such as `traceparent`. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Ends the call, which rejects with the signal's reason. A write may still be applied. */
  readonly signal?: AbortSignal | undefined;
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** For `https` addresses, on Node. Certificates and keys are PEM, or the path of a PEM file. */
export interface TlsOptions {
  /** The CA certificate that verifies agents. Default: `NOMAD_CACERT`. */
  readonly ca?: string | Uint8Array | undefined;
  /** A directory of CA certificates, used without `ca`. Default: `NOMAD_CAPATH`. */
  readonly caPath?: string | undefined;
  /** The client certificate, for mutual TLS. Default: `NOMAD_CLIENT_CERT`. */
  readonly cert?: string | Uint8Array | undefined;
  /** Its private key. Default: `NOMAD_CLIENT_KEY`. */
  readonly key?: string | Uint8Array | undefined;
  /** The name to expect in an agent's certificate. Default: `NOMAD_TLS_SERVER_NAME`, or the address's host. */
  readonly serverName?: string | undefined;
  /** Do not verify agents' certificates. Default: `NOMAD_SKIP_VERIFY`. */
  readonly skipVerify?: boolean | undefined;
}

/** `region`, `namespace` and `token` default to `NOMAD_REGION`, `NOMAD_NAMESPACE` and `NOMAD_TOKEN`. */
export interface ClientOptions extends Settings {
  /**
   * The URL of an agent, or `unix://PATH`. With several, the client moves on when one fails. Default: `NOMAD_ADDR`, the
   * servers of `steppe login` with its token and CA, or `http://127.0.0.1:4646`; in a browser, the page's origin.
   */
  readonly address?: string | readonly string[] | undefined;
  readonly tls?: TlsOptions | undefined;
  /** `USER:PASSWORD` for Basic authentication, unless the address has its own. Default: `NOMAD_HTTP_AUTH`. */
  readonly httpAuth?: string | undefined;
  /**
   * How many streams may be open to one agent; more wait for their turn. Blocking queries take up to half of these
   * connections, and further ones poll each second. Other calls have 32 of their own. Default: 64.
   */
  readonly maxStreams?: number | undefined;
  /** Where the `NOMAD_*` variables, `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` are read. `{}` ignores them and the login. Default: `process.env`. */
  readonly env?: Environment | undefined;
}
