// How many instances of one task group of a multiregion job this region wants (rules 1 and 3 in `plan.ts`). Pure.
//
// The instances that regions cannot run are divided among the other regions. For `AGREE_WITHIN` after a change, each
// region is assumed to take its share. After that, a region is relied on only for the instances that it wants, has
// placed and keeps healthy (`ableOf`). So a region that lacks capacity, has stopped the job or goes by different counts
// leaves its share to the other regions.
import { ageOf, SECOND, sum } from "@steppe/model";
import type { GroupReport } from "@steppe/proto";
import type { FederationView } from "../view/view.ts";
import { ableOf, drainIn, groupIn, isUsable, type JobRegion, mayGrow } from "./able.ts";
import { apportion } from "./apportion.ts";
import type { WholeJob } from "./whole-job.ts";

/**
 * How long after a region's failover or a new job version every region is assumed to run its share of the lost
 * instances, since some regions notice the change later than others.
 */
const AGREE_WITHIN = 5 * SECOND;

/** One region's counts and capacity for one task group. */
interface Part {
  readonly region: JobRegion;
  readonly own: number;
  /** How many of the region's own instances have to run elsewhere. */
  readonly lacking: number;
  readonly able: number;
  /** How many instances the region has capacity for, healthy or not. */
  readonly room: number;
}

export function countOf(view: FederationView, job: WholeJob, regions: readonly JobRegion[], here: GroupReport): number {
  const { Name, Wanted, Held } = here;
  const covers = regions.flatMap(({ cover }) => cover ?? []);
  const isSettling = [job.submitTime, ...covers.map(({ Since }) => Since)].some(
    (it) => ageOf(it, view.now) < AGREE_WITHIN,
  );
  // During a failover, instances that wait for their region's turn in a rollout count as missing too, and are made up
  // for with an earlier version that has deployed successfully.
  const missesHeld = covers.length > 0 && job.versions.get(Name)?.isEarlier && !isSettling;
  const parts = regions.map((region): Part => {
    const own = ownOf(job, region, Name);
    const able = ableOf(job, region, Name, isSettling);
    const group = groupIn(job, region.job, Name);
    // A region with blocked placements is full, so it has room only for what it has placed. That cap is dropped if the
    // local region is full too, and so cannot absorb the other region's share.
    const room = group?.Blocked && !here.Blocked ? group.Placed : Infinity;
    const held = missesHeld ? (group?.Held ?? 0) : 0;
    const kept = region.isDown ? 0 : region.cover ? able : own - held;
    return { region, own, able, room, lacking: Math.min(own, Math.max(0, own - kept)) };
  });
  const targets = divide(parts);
  const target = targets.get(view.region) ?? here.Own;
  // Even if the local region may not take over from unhealthy regions, its count includes its share of the lost
  // regions' instances (divided among the regions with capacity), so that it starts them as soon as it can.
  const share = mayGrow(view, job, here)
    ? target
    : Math.max(Math.min(target, Wanted), divide(parts.map(ifOnlyLossesCounted)).get(view.region) ?? 0);

  const drain = regions.find(({ isHere }) => isHere)?.cover?.Drain;
  const healthyElsewhere = parts.map(({ region, own }) => {
    // Another region that does not know of the local region's drain or current registration may be about to stop the
    // instances that it runs for other regions, so rely only on its own count.
    const { report } = region.job ?? {};
    const knowsDrain = drain === undefined || drainIn(report, view.region) === drain;
    const isInformed = knowsDrain && (report?.Rollout ?? 0) >= job.inForce;
    return Math.min(reliableIn(job, region, Name), isInformed ? (targets.get(region.name) ?? 0) : own);
  });
  // Scale down only as far as healthy instances elsewhere keep the job's total. Instances that a rollout holds back
  // (`Held`) have never run, so they need not be kept.
  return Math.max(share, Math.min(Wanted - Held, sum(parts.map(({ own }) => own)) - sum(healthyElsewhere)));
}

function ownOf(job: WholeJob, region: JobRegion, name: string): number {
  const { Stopped, Rollout = 0 } = region.job?.report ?? {};
  // The other region's count, as the local log has it, misses a stop that the other region made under a later
  // registration. That registration never arrives here if it dropped the local region from the job.
  if (region.membership === "unknown" || (Stopped && Rollout > job.here.report.Rollout)) return 0;
  // The count that the other region reports reaches the local log one round of planning later, but an increase must
  // already keep instances from being stopped in this round.
  const reported = Rollout === job.here.report.Rollout ? groupIn(job, region.job, name) : undefined;
  return Math.max(region.own.get(name) ?? 0, reported?.Own ?? 0);
}

/** Each region's target count. Draining regions get only the instances that no other region can take. */
function divide(parts: readonly Part[]): Map<string, number> {
  const lacking = sum(parts.map((it) => it.lacking));
  const { up = [], down = [] } = Object.groupBy(parts, ({ region }) => (region.isDown ? "down" : "up"));
  const shareOut = (count: number, takers: readonly Part[]) =>
    apportion(
      count,
      takers.map(({ region, own, able, lacking }) => ({
        region: region.name,
        weight: region.weight ?? own,
        limit: able - (own - lacking),
      })),
    );
  const extras = shareOut(lacking, up);
  const kept = shareOut(lacking - sum([...extras.values()]), down);
  return new Map([...kept, ...up.map(({ region: { name }, own }) => [name, own + (extras.get(name) ?? 0)] as const)]);
}

function ifOnlyLossesCounted(part: Part): Part {
  const { region, lacking, room } = part;
  const isLost = region.cover !== undefined && region.cover.Reason !== "unhealthy";
  const able = isUsable(region) && region.isHeard && (region.isHere || !region.cover) ? room : 0;
  return { ...part, able, lacking: isLost ? lacking : 0 };
}

/**
 * Another region's healthy instances that count towards the job's total before the local region stops any of its own. A
 * region that was failed over may be flapping, so its instances count only after its failback, or while it is failed
 * over merely for having too few healthy instances.
 */
function reliableIn(job: WholeJob, region: JobRegion, name: string): number {
  const { isHere, isHeard, cover, hasFailedBack, job: there } = region;
  const group = groupIn(job, there, name);
  if (isHere || !isHeard || group === undefined) return 0;
  const isReliable =
    cover === undefined || hasFailedBack || (cover.Reason === "unhealthy" && there?.shortfall(group.Name, 0));
  return isReliable ? Math.min(group.Healthy, group.Wanted) : 0;
}
