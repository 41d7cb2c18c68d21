// Releases before 0227e0e gave the same index to registrations of one job that shared a log entry. That is not
// linearizable, so upgrades from them are checked against a model that allows it.
import {
  checkLinearizable,
  type JobCall,
  type JobRegister,
  type JobResult,
  jobRegister,
  type Model,
} from "@steppe/checkers";
import type { JobOperation } from "./load.ts";

/** Like `jobRegister`, but consecutive registrations may share an index. */
const sharingRegister: Model<JobRegister, JobCall, JobResult> = {
  ...jobRegister,
  step(job, call, result) {
    const exact = jobRegister.step(job, call, result);
    if (exact !== undefined || call.op !== "register" || result === undefined || !("applied" in result)) return exact;
    const sameEntry = result.applied && result.index !== 0 && result.index === job.index;
    return sameEntry ? { ...job, value: call.value, stopped: false } : undefined;
  },
};

/** The groups of registrations that share an index, and whether the history is linearizable if that is allowed. */
export function sharedIndexes(history: readonly JobOperation[]): { shared: JobOperation[][]; explained: boolean } {
  const applied = history.filter(({ result }) => result !== undefined && "applied" in result && result.applied);
  const groups = Map.groupBy(applied, ({ key, result }) => `${key} ${result?.index}`);
  const shared = [...groups.values()].filter(({ length }) => length > 1);
  return { shared, explained: checkLinearizable(history, sharingRegister).length === 0 };
}
