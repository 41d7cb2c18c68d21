import { parseByteSize } from "@steppe/model";
import type { FederationConfig } from "@steppe/server";
import type { Checks } from "./checks.ts";
import { DEFAULTS } from "./defaults.ts";
import type { FileOptions } from "./options.ts";

/** With less memory, the read-replica process has no room for a region's state. */
const MEMORY_MIN = 64 * 2 ** 20;

export function compileFederation({ federation = {} }: FileOptions, checks: Checks): FederationConfig {
  const { follow, memory, relay = DEFAULTS.federation.relay } = federation;
  const bytes = memory === undefined ? DEFAULTS.federation.memoryBytes : parseByteSize(memory);
  return {
    follow: follow?.map((name) => (name === "*" ? name : checks.name("federation.follow", name))),
    memoryBytes:
      bytes !== undefined && bytes >= MEMORY_MIN
        ? bytes
        : checks.refuse("federation.memory", `must be a size of at least 64MiB, such as "2GiB", not "${memory}"`),
    relay,
  };
}
