import type { Settings } from "./method.ts";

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
   * The URL of an agent, or `unix://PATH`. With several, the client moves on when one fails. Default: `NOMAD_ADDR`, or
   * `http://127.0.0.1:4646`; in a browser, the page's origin.
   */
  readonly address?: string | readonly string[] | undefined;
  readonly tls?: TlsOptions | undefined;
  /** How long to keep trying after a request first fails. With 0, each address is tried once. Default: 30 s. */
  readonly retryForMs?: number | undefined;
  /** Where the `NOMAD_*` variables are read. `{}` ignores them. Default: `process.env`. */
  readonly env?: Environment | undefined;
}
