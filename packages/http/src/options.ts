/** The TLS settings of the HTTP listener. The certificates can be replaced at runtime. */
export interface HttpTls {
  readonly identity: {
    readonly material: TlsMaterial;
    readonly minVersion: "TLSv1.2" | "TLSv1.3";
    onReplace(listener: (material: TlsMaterial) => void): void;
  };
  /** Whether clients must present a certificate signed by `ca`. */
  readonly verifyClient: boolean;
}

/** All fields are in PEM format. */
interface TlsMaterial {
  readonly ca: string | Buffer;
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

/** Settings of the web UI, which is served under `/ui/`. */
export interface PageOptions {
  /** The directory of the built UI. If it does not exist, `/ui/` returns 404. */
  readonly folder: string;
  /** `http://host:port` of the fault-injection API of this agent's local cluster; see packages/cluster. */
  readonly controls?: string | undefined;
  /** A label that the UI displays, so that users can tell clusters apart. */
  readonly label?: string | undefined;
}

export interface HttpOptions {
  /** Largest request body in bytes. Default 5 MiB: a job of thousands of groups is below 1 MiB. */
  readonly bodyLimit?: number;
  /** How long a handler waits for an API method, beyond the time that a blocking query asks for. Default 10,000. */
  readonly timeoutMs?: number;
  /** How long `close` lets requests finish before it cuts their connections. Default 5,000. */
  readonly closeGraceMs?: number;
  /** The most concurrent connections from one address. Default 0, which means unlimited. */
  readonly connsPerClientMax?: number;
  /** Sent with every reply. */
  readonly responseHeaders?: Readonly<Record<string, string>>;
  /** If undefined, web pages of other origins can neither read nor write. */
  readonly cors?: CorsOptions | undefined;
  /** Lower-case names that a request may have as its `Host`, besides `localhost` and IP addresses. */
  readonly hostNames?: readonly string[];
  /** Whether to serve the network while access control is off. Default false. */
  readonly insecure?: boolean;
  /** Default: clear text. */
  readonly tls?: HttpTls;
  /** By default, the web UI is not served. */
  readonly page?: PageOptions | undefined;
  /** Subscribes to configuration reloads. The changed options apply to subsequent requests. */
  readonly onChange?: (listener: (changed: ChangeableOptions) => void) => void;
}

/** The options that can change at runtime. */
export type ChangeableOptions = Pick<HttpOptions, "connsPerClientMax" | "responseHeaders" | "cors" | "hostNames">;

export interface CorsOptions {
  /** `scheme://host:port`, or "*" for all. */
  readonly allowedOrigins: readonly string[];
  /** Request headers to allow in addition to the API's own. */
  readonly allowedHeaders: readonly string[];
  readonly allowCredentials: boolean;
  readonly maxAgeMs: number;
}

/** `HttpOptions` with the defaults filled in. */
export interface CompleteOptions extends Required<Omit<HttpOptions, "tls" | "onChange">> {
  /**
   * Origins that may send writes: those in `cors`, and that of an Access-Control-Allow-Origin header in
   * `responseHeaders`, which is how Nomad's users configure CORS.
   */
  readonly allowedOrigins: readonly string[];
}

const ALLOW_ORIGIN = /^access-control-allow-origin$/i;

export function completeOptions(options: HttpOptions): CompleteOptions {
  const limits = {
    bodyLimit: options.bodyLimit ?? 5 * 1024 * 1024,
    timeoutMs: options.timeoutMs ?? 10_000,
    closeGraceMs: options.closeGraceMs ?? 5000,
  };
  for (const [name, value] of Object.entries(limits)) {
    if (!Number.isInteger(value) || value <= 0) throw new Error(`${name} must be a positive integer, got ${value}`);
  }
  const { connsPerClientMax = 0, responseHeaders = {}, cors, hostNames = [], insecure = false, page } = options;
  const [, fixed = ""] = Object.entries(responseHeaders).find(([name]) => ALLOW_ORIGIN.test(name)) ?? [];
  const allowedOrigins = [...(cors?.allowedOrigins ?? []), ...(fixed === "" ? [] : [fixed])];
  return { ...limits, connsPerClientMax, responseHeaders, cors, hostNames, insecure, allowedOrigins, page };
}
