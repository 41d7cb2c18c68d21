// Checks that each region has the job that the operator requested, and that only a new revision restarts instances.
import { type Facts, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, RECOVER_MS } from "../history.ts";
import { dbOf, revisionOf } from "../job.ts";

/** Each region's job has the count, revision and meta that the operator requested for that region. */
export function* regionalJob({ now, model }: History): Iterable<string> {
  // Skipped while an operator's command is in flight, because `asked`, the expected job, may not reflect it yet.
  for (const { name, job, asked, own } of model.open === undefined ? now : []) {
    if (job === undefined) continue;
    const has = job.Stop ? "stopped" : `${job.TaskGroups[0]?.Count} of revision ${revisionOf(job)}, db ${job.Meta.db}`;
    const wish = asked.isStopped ? "stopped" : `${own} of revision ${asked.spec.revision}, db ${dbOf(name)}`;
    if (has !== wish) yield `${name} has the job as: ${has}; asked for: ${wish}`;
  }
}

/** Only the operator's commands and `auto_revert` rollbacks create job versions. */
export function* version({ now, model, scenario }: History): Iterable<string> {
  // Sums the rollbacks of all regions: if an update has moved counts between regions, a rollback in any region makes
  // every region restore its earlier count, with a new job version.
  const rollbacks = scenario.autoReverts ? sum(now, ({ failedDeployments }) => failedDeployments) : 0;
  for (const { name, job } of now) {
    if ((job?.Version ?? 0) >= model.commands + rollbacks) yield `${name} made a job version`;
  }
}

/** A healthy, up-to-date instance is stopped only to lower the count, even when a failover setting changes. */
export function* restart(history: History): Iterable<string> {
  for (const [before, { name, placed, asked }] of history.steps) {
    // Only instances that were healthy `NOTICE_MS` ago count, because a failing deployment replaces the instances that
    // it has not yet seen to be healthy.
    const known = history.of(name, NOTICE_MS)[0]?.placed.filter(({ isHealthy }) => isHealthy) ?? [];
    const healthy = ofRevision(before.placed, asked.spec.revision).filter((it) => it.isHealthy && isAmong(it, known));
    const gone = healthy.filter((it) => !isAmong(it, placed));
    if (gone.length <= Math.max(0, before.placed.length - placed.length)) continue;
    // Failing tasks and an update of the task (a new revision) justify replacements.
    const isSteady = (it: Facts) => it.isAble && it.asked.spec.revision === asked.spec.revision;
    // A lost process can make nodes miss heartbeats, so the region is exempt until `RECOVER_MS` after all are back.
    if (history.of(name, RECOVER_MS).every((it) => it.isIntact) && history.of(name, NOTICE_MS).every(isSteady))
      yield `${name} replaced a healthy allocation`;
  }
}
