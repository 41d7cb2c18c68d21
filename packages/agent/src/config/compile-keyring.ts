import type { KeyringConfig } from "@steppe/server";
import type { Checks } from "./checks.ts";
import { DEFAULTS } from "./defaults.ts";
import type { FileOptions } from "./options.ts";

const KEY_BYTES = 32;
/** The shortest rotation period. The next key is published half a period before its first use. */
const ROTATION_MS_MIN = 60_000;

export function compileKeyring({ keyring = {}, server = {} }: FileOptions, checks: Checks): KeyringConfig {
  const base = DEFAULTS.keyring;
  const wrappingKeys = Object.entries(keyring).flatMap(([label, { key: text, active = true }]) => {
    if (providerOf(label) !== "aead" || text === undefined) return [];
    const key = Buffer.from(text, "base64");
    if (key.length !== KEY_BYTES) {
      checks.refuse(
        `keyring.${label}.key`,
        `must be ${KEY_BYTES} bytes in base64; generate a key with \`openssl rand -base64 32\``,
      );
    }
    return [{ key, active }];
  });
  const [rotation, threshold] = [server.root_key_rotation_threshold, server.root_key_gc_threshold];
  return {
    wrappingKeys,
    rotationMs: checks.durationMs("server.root_key_rotation_threshold", rotation ?? base.rotationMs, ROTATION_MS_MIN),
    gcMs: checks.durationMs("server.root_key_gc_threshold", threshold ?? base.gcMs, 0),
    issuer: server.oidc_issuer ?? "",
  };
}

/**
 * Warns about external key management services. Nomad wraps keys with them; Steppe uses a wrapping key that the servers
 * hold.
 */
export function warnOfKeyServices({ keyring = {} }: FileOptions): string[] {
  return Object.keys(keyring)
    .map(providerOf)
    .filter((name) => name !== "aead")
    .map(
      (name) =>
        `keyring "${name}" is not supported and is ignored: the servers use a keyring "aead" block, or generate a wrapping key`,
    );
}

/** The provider in a keyring label: `aead.old` gives `aead`. */
function providerOf(label: string): string {
  return label.replace(/\..*/s, "");
}
