import type { Checks } from "./checks.ts";
import type { CorsConfig, HttpConfig } from "./config.ts";
import { DEFAULTS } from "./defaults.ts";
import type { FileOptions } from "./options.ts";

// The characters that HTTP allows in a header. Values exclude line breaks, which would start a second header.
const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const HEADER_VALUE = /^[\t\x20-\x7e]*$/;

/** `ownNames`: the agent's name and advertised host, which are accepted in `Host` headers too. */
export function compileHttp(
  options: FileOptions,
  connsPerClientMax: number,
  ownNames: readonly string[],
  checks: Checks,
): HttpConfig {
  const max = options.limits?.http_max_conns_per_client ?? connsPerClientMax;
  return {
    responseHeaders: responseHeaders(options, checks),
    connsPerClientMax: checks.atLeast("limits.http_max_conns_per_client", max, 0),
    cors: cors(options.cors, checks),
    page: page(options.ui, checks),
    hostNames: [...hostNames(options, checks), ...ownNames].map((name) => name.toLowerCase()),
  };
}

function page({ enabled = true, controls, label }: FileOptions["ui"] = {}, checks: Checks): HttpConfig["page"] {
  if (!enabled) return undefined;
  // The address goes into the web UI's Content-Security-Policy, where a semicolon would start another directive.
  if (controls !== undefined && !/^http:\/\/[\w.[\]:-]+$/.test(controls)) {
    checks.refuse("ui.controls", `must be http://host:port, not ${JSON.stringify(controls)}`);
  }
  return { controls, label: label?.text };
}

function hostNames({ http_host_names: names = [] }: FileOptions, checks: Checks): readonly string[] {
  return names.map((name) => checks.host("http_host_names", name));
}

function responseHeaders(options: FileOptions, checks: Checks): Readonly<Record<string, string>> {
  const headers = options.http_api_response_headers ?? {};
  for (const [name, value] of Object.entries(headers)) {
    if (HEADER_NAME.test(name) && HEADER_VALUE.test(value)) continue;
    checks.refuse(
      `http_api_response_headers.${name}`,
      `is not a valid HTTP header: ${JSON.stringify(`${name}: ${value}`)}`,
    );
  }
  return headers;
}

function cors(options: FileOptions["cors"], checks: Checks): CorsConfig | undefined {
  if (options === undefined) return undefined;
  const allowedOrigins = options.allowed_origins ?? [];
  if (allowedOrigins.length === 0) checks.refuse("cors", 'needs allowed_origins, such as ["https://ui.example.com"]');
  const bad = allowedOrigins.find((origin) => origin !== "*" && !/^[a-z][a-z0-9+.-]*:\/\/[^/\s]+$/i.test(origin));
  if (bad !== undefined) {
    checks.refuse("cors.allowed_origins", `must be scheme://host or scheme://host:port, not ${JSON.stringify(bad)}`);
  }
  const allowCredentials = options.allow_credentials ?? false;
  if (allowCredentials && allowedOrigins.includes("*")) {
    checks.refuse(
      "cors.allow_credentials",
      'cannot be combined with the origin "*", which browsers reject; list the origins in cors.allowed_origins',
    );
  }
  return {
    allowedOrigins,
    allowedHeaders: options.allowed_headers ?? [],
    allowCredentials,
    maxAgeMs: checks.durationMs("cors.max_age", options.max_age ?? DEFAULTS.corsMaxAgeMs, 0),
  };
}
