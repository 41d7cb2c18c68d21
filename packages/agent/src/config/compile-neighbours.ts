import type { ConsulConfig, VaultConfig } from "@steppe/node-agent";
import type { VaultIdentity } from "@steppe/server";
import type { Checks } from "./checks.ts";
import { DEFAULTS } from "./defaults.ts";
import type { FileOptions } from "./options.ts";

/** Returns undefined without a `consul` block. Steppe then stands in for Consul. */
export function compileConsul({ consul: options }: FileOptions, checks: Checks): ConsulConfig | undefined {
  if (options === undefined) return undefined;
  return {
    address: address(
      "consul.address",
      options.address ?? DEFAULTS.consulAddress,
      options.ssl ? "https" : "http",
      checks,
    ),
    token: options.token ?? "",
    namespace: options.namespace ?? "",
    tls: { ...files("consul", options, checks), serverName: "", verify: options.verify_ssl ?? true },
  };
}

export function compileVault({ vault: options }: FileOptions, checks: Checks): VaultConfig | undefined {
  if (options?.enabled !== true) return undefined;
  return {
    address: address("vault.address", options.address ?? DEFAULTS.vaultAddress, "https", checks),
    token: options.token ?? "",
    namespace: options.namespace ?? "",
    role: options.create_from_role ?? "",
    jwtPath: options.jwt_auth_backend_path ?? DEFAULTS.vaultJwtPath,
    tls: {
      ...files("vault", options, checks),
      serverName: options.tls_server_name ?? "",
      verify: !(options.tls_skip_verify ?? false),
    },
  };
}

/** The default workload identity for Vault. If undefined, tasks have only the identities that their job declares. */
export function compileVaultIdentity({ vault }: FileOptions): VaultIdentity | undefined {
  const { aud, ttl = 0, extra_claims: extraClaims } = vault?.default_identity ?? {};
  return vault?.enabled === true && aud !== undefined ? { audience: aud, ttlMs: ttl, extraClaims } : undefined;
}

/** Returns the address as a URL, adding `scheme` if the text has none. */
function address(path: string, text: string, scheme: string, checks: Checks): string {
  const rendered = checks.rendered(path, text);
  const full = rendered.includes("://") ? rendered : `${scheme}://${rendered}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (url !== undefined && /^https?:$/.test(url.protocol)) return full;
  return checks.refuse(path, `must be host:port or an http:// or https:// URL, not "${text}"`);
}

type Files = { readonly ca_file?: string; readonly cert_file?: string; readonly key_file?: string };

function files(block: string, options: Files, checks: Checks): Record<"ca" | "cert" | "key", string> {
  const file = (name: keyof Files) => {
    const path = options[name];
    return path === undefined ? "" : checks.absolute(`${block}.${name}`, path);
  };
  return { ca: file("ca_file"), cert: file("cert_file"), key: file("key_file") };
}
