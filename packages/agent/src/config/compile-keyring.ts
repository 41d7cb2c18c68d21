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
    if (text === undefined) return [];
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
