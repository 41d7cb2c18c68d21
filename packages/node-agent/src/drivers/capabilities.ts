// The Linux capabilities of a task, from its `cap_add` and `cap_drop` and the driver's `allow_caps`. Pure.
import { DriverError } from "./driver.ts";

/** Docker's default capabilities without `net_raw`, as in Nomad. */
export const DEFAULT_CAPABILITIES: readonly string[] =
  "audit_write chown dac_override fowner fsetid kill mknod net_bind_service setfcap setgid setpcap setuid sys_chroot".split(
    " ",
  );

/**
 * Returns lower-case names without the `cap_` prefix, including `all` if the task adds it and the driver allows it.
 * Throws `DriverError` if the task adds a capability that is not allowed.
 */
export function capabilitiesOf(
  added: readonly string[] = [],
  dropped: readonly string[] = [],
  allowed: readonly string[] = DEFAULT_CAPABILITIES,
): string[] {
  const [add = [], drop = [], allow = []] = [added, dropped, allowed].map((names) =>
    names.map((name) => name.toLowerCase().replace(/^cap_/, "")),
  );
  const isAllowed = (name: string) => /^[a-z_]+$/.test(name) && (allow.includes("all") || allow.includes(name));
  const denied = add.filter((name) => !isAllowed(name));
  if (denied.length > 0) {
    throw new DriverError(`driver does not allow the following capabilities: ${denied.join(", ")}`, false);
  }
  const kept = drop.includes("all") ? [] : DEFAULT_CAPABILITIES.filter((it) => isAllowed(it) && !drop.includes(it));
  return [...new Set([...kept, ...add])];
}
