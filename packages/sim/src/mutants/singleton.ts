// Deliberate bugs that the simulator must detect, in the handling of a singleton's lease: at the voters, at the nodes,
// in the plan and in the status.

import { LEASE_RULES, type LeaseRules, planJob } from "@steppe/federation";
import { MILLISECOND } from "@steppe/model";
import type { AllocationLeaseDeps } from "@steppe/node-agent";
import type { Ballot, SingletonStatus } from "@steppe/proto";
import type { Implementations } from "@steppe/rpc";
import { withJobs } from "./services.ts";

/** A voter's grant of the lease expires after 3 s instead of the TTL, just long enough for the next renewal. */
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

/**
 * The node does not kill tasks at the deadline of the singleton's lease: they get their kill signal and their whole
 * `kill_timeout`.
 */
export function ignoreDeadline(real: AllocationLeaseDeps): AllocationLeaseDeps {
  return {
    ...real,
    granted: (grant) => real.granted({ ...grant, killAtMs: grant.killAtMs + 1e9 }),
    kill: () => undefined,
  };
}

export function expireLateBy(ms: number): LeaseRules {
  return { ...LEASE_RULES, expiresAfterMs: (ttl) => LEASE_RULES.expiresAfterMs(ttl) + ms };
}

export function dropEpoch(real: AllocationLeaseDeps): AllocationLeaseDeps {
  return { ...real, granted: (grant) => real.granted({ ...grant, epoch: 0 }) };
}

/**
 * Voters do not store which launch times of a periodic job the lease holder has reserved, so the next holder never
 * learns of them.
 */
export function forgetLaunches(real: Implementations): Implementations {
  if (real.region === undefined) return real;
  const { federation } = real.region;
  const blank = (ballot: Ballot | undefined) => ballot && { ...ballot, Reserved: 0, Accounted: 0 };
  const vote: typeof federation.vote = (request, call) =>
    federation.vote({ ...request, Ballot: blank(request.Ballot) }, call);
  return { ...real, region: { ...real.region, federation: { ...federation, vote } } };
}

export function showLeaseAs(claim: Partial<SingletonStatus>): (real: Implementations) => Implementations {
  return (real) =>
    withJobs(real, (jobs) => ({
      async regions(request, call) {
        const { Job, Meta } = await jobs.regions(request, call);
        return { Meta, Job: Job && { ...Job, Singleton: Job.Singleton && { ...Job.Singleton, ...claim } } };
      },
    }));
}

type Decide = typeof planJob;
type Holder = NonNullable<ReturnType<Decide>["holder"]>;

function withHolder(change: (holder: Holder, ...given: Parameters<Decide>) => Partial<Holder>): Decide {
  return (view, job) => {
    const plan = planJob(view, job);
    return { ...plan, holder: plan.holder && { ...plan.holder, ...change(plan.holder, view, job) } };
  };
}

export const beginWithLast: Decide = withHolder(({ order }) => ({ order: order.toReversed() }));

export const neverHandOver: Decide = withHolder(() => ({ handover: undefined }));

export const neverSucceed: Decide = withHolder((_, __, { singleton }) =>
  singleton?.report.Vote?.Founded ? { order: [] } : {},
);

export const ignorePause: Decide = withHolder(({ isPaused }, { region }) =>
  isPaused ? { isPaused: false, order: [region] } : {},
);

export const stopForAnyLoss: Decide = withHolder((_, { region, records }) =>
  [...records.values()].some(({ Unreachable }) => Unreachable)
    ? { handover: { reason: "a voter is lost", successor: region, isStuck: false } }
    : {},
);
