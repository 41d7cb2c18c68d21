// Broken rules for a singleton's lease, at the voters and at the nodes.
import type { AllocationLeaseDeps } from "@steppe/client";
import { LEASE_RULES, type LeaseRules } from "@steppe/federation";
import { MILLISECOND } from "@steppe/model";

/** A promise lasts just long enough for the next renewal. */
export const waitForNothing: LeaseRules = { ...LEASE_RULES, expiresAfterMs: () => 3000 };

export const grantByMinority: LeaseRules = { ...LEASE_RULES, majorityOf: (voters) => Math.floor(voters / 2) };

export const countUnconfirmed: LeaseRules = { ...LEASE_RULES, counts: () => true };

export function countFromResponse(real: AllocationLeaseDeps): AllocationLeaseDeps {
  return {
    ...real,
    async renew(...request) {
      const sentMs = real.clock.monotonicMs();
      const response = await real.renew(...request);
      return { ...response, Age: (sentMs - real.clock.monotonicMs()) * MILLISECOND };
    },
  };
}

/** Its tasks get their kill signal, and then their whole `kill_timeout`. */
export function ignoreDeadline(real: AllocationLeaseDeps): AllocationLeaseDeps {
  return {
    ...real,
    granted: (grant) => real.granted({ ...grant, killAtMs: grant.killAtMs + 1e9 }),
    kill: () => undefined,
  };
}
