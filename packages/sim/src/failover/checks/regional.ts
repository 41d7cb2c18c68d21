// A region runs what was asked of it, and nothing but a new revision restarts an instance.
import { type Facts, isAmong, ofRevision, sum } from "../facts.ts";
import { type History, NOTICE_MS, RECOVER_MS } from "../history.ts";
import { dbOf, revisionOf } from "../job.ts";

/** Each region's job has its own count and meta. */
export function* regionalJob({ now, model }: History): Iterable<string> {
  for (const { name, job, asked, own } of model.open === undefined ? now : []) {
    if (job === undefined) continue;
    const has = job.Stop ? "stopped" : `${job.TaskGroups[0]?.Count} of revision ${revisionOf(job)}, db ${job.Meta.db}`;
    const wish = asked.isStopped ? "stopped" : `${own} of revision ${asked.spec.revision}, db ${dbOf(name)}`;
    if (has !== wish) yield `${name} has the job as: ${has}; asked for: ${wish}`;
  }
}

/** Only commands and rollbacks make job versions. */
export function* version({ now, model, scenario }: History): Iterable<string> {
  const rollbacks = scenario.autoReverts ? sum(now, ({ failedDeployments }) => failedDeployments) : 0;
  for (const { name, job } of now) {
    if ((job?.Version ?? 0) >= model.commands + rollbacks) yield `${name} made a job version`;
  }
}

/** An up-to-date instance stops only to lower the count. */
export function* restart(history: History): Iterable<string> {
  for (const [before, { name, placed, asked }] of history.steps) {
    // A deployment that fails takes back the instances that it has not yet seen to be healthy.
    const known = history.of(name, NOTICE_MS)[0]?.placed.filter(({ isHealthy }) => isHealthy) ?? [];
    const healthy = ofRevision(before.placed, asked.spec.revision).filter((it) => it.isHealthy && isAmong(it, known));
    const gone = healthy.filter((it) => !isAmong(it, placed));
    if (gone.length <= Math.max(0, before.placed.length - placed.length)) continue;
    const isSteady = (it: Facts) => it.isAble && it.asked.spec.revision === asked.spec.revision;
    if (history.of(name, RECOVER_MS).every((it) => it.isIntact) && history.of(name, NOTICE_MS).every(isSteady))
      yield `${name} replaced a healthy allocation`;
  }
}
