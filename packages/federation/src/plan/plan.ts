// The plan of one multiregion job. Pure. Failover, drains, rollouts and singletons only carry it out. Every region's
// leader makes its own, and where their views differ they run too many instances rather than too few.
//
// 1. Able (`able.ts`, `shares.ts`). One function gives how many instances a region can be relied on to run. Instances
//    that a region cannot run are divided afresh among the other regions. All instances of a singleton go to one region
//    (`holder.ts`).
// 2. Proved (`next-step.ts`). A version is proved once a region has deployed it with healthy instances. An unproved
//    version starts only in the region whose turn it is in the rollout, or where no other version exists. Everywhere
//    else, new instances get an earlier version, chosen by `state/src/start-version.ts`, which the scheduler reads too.
// 3. Make before break (`shares.ts`). A count goes down only as far as healthy instances elsewhere keep the total.
// 4. One job (`whole-job.ts`). The regions and their counts come from the registration, whatever was changed here.
// 5. Status compares the plan with the observed state (`../job-regions/join.ts`).
//
// A region that cannot reach a majority of the regions changes no count.

import { sum } from "@steppe/model/arithmetic";
import type { JobFailover } from "@steppe/proto";
import { type FederationView, hasMajority } from "../view/view.ts";
import { regionsIn } from "./able.ts";
import { type HolderPlan, planHolder } from "./holder.ts";
import { nextStep } from "./next-step.ts";
import { rollbackStep } from "./rollback.ts";
import { countOf } from "./shares.ts";
import { situationOf } from "./situation.ts";
import type { RolloutStep } from "./turns.ts";
import type { WholeJob } from "./whole-job.ts";

export interface Plan {
  /** The regions whose instances run elsewhere, and what that adds to each group's count here. */
  readonly counts: Counts;
  /** For each group, the version that new instances start with here. */
  readonly versions: WholeJob["versions"];
  /**
   * The group counts that the local region must restore, because another region has rolled back a registration that
   * moved counts between regions.
   */
  readonly restored: WholeJob["restored"];
  /** The next step of this region's deployment, if one is active. */
  readonly step: RolloutStep | undefined;
  /** Only for a singleton, which runs in one region at a time: which region should hold the lease to run it. */
  readonly holder: HolderPlan | undefined;
}

type Counts = Pick<JobFailover, "Covers" | "Extra">;

const OWN_COUNTS: Counts = { Covers: [], Extra: [] };

export function planJob(view: FederationView, job: WholeJob): Plan {
  const counts = planCounts(view, job);
  const holder = job.singleton && planHolder(view, job, job.singleton);
  const isWanted = !holder?.isPaused && sum(job.regions.flatMap(({ own }) => [...own.values()])) > 0;
  const situation = job.rollout && situationOf(view, job, job.rollout, isWanted);
  const step = situation && (situation.deployment.IsMultiregion ? nextStep(situation) : rollbackStep(situation));
  return { counts, versions: job.versions, restored: job.restored, holder, step };
}

function planCounts(view: FederationView, job: WholeJob): Counts {
  const { failover, here, decided } = job;
  // Without failover, a region runs more than its own count only after a registration has moved part of that count to
  // other regions, until they run it. Disabling failover ends all takeovers.
  const hasMovedCounts = job.needsProof && !job.singleton && decided.Covers.length === 0;
  if (here.report.Stopped || !(failover ?? hasMovedCounts)) return OWN_COUNTS;
  if (!hasMajority(view)) return unchanged(view, decided);
  const regions = regionsIn(view, job, failover);
  const Covers = regions.flatMap(({ cover }) => cover ?? []);
  if (Covers.length + decided.Extra.length === 0) return OWN_COUNTS;
  const Extra = here.report.Groups.map((group) => ({
    Name: group.Name,
    Count: countOf(view, job, regions, group) - group.Own,
  }));
  return { Covers, Extra: Extra.filter(({ Count }) => Count !== 0) };
}

/**
 * The counts while no majority of the regions is reachable: those of the previous plan, except that the local region
 * can end its own drain.
 */
function unchanged({ region, records }: FederationView, { Covers, Extra }: Counts): Counts {
  if (records.get(region)?.Draining) return { Covers, Extra };
  return { Covers: Covers.filter((it) => it.Region !== region), Extra: Extra.filter(({ Count }) => Count > 0) };
}
