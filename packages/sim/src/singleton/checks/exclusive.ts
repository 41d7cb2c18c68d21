// Checks that a singleton job runs at most once. Each check compares a task that has just started with all tasks that
// started earlier.
import { describeRun, type TaskRun } from "../../world/lease-node.ts";
import { launchMs } from "../job.ts";

type Check = (run: TaskRun, earlier: readonly TaskRun[]) => Iterable<string>;

/** Tasks of two regions, of two leases (`epoch` numbers them), or with the same allocation name never run at once. */
export const oneHolder: Check = function* (run, earlier) {
  for (const other of earlier) {
    if (other.endMs <= run.startMs) continue;
    // A renamed task group must not run while its tasks under the old name do. An added group may run beside the rest.
    const isRenamed = run.job.ParentID === "" && !hasGroupOf(run, other) && !hasGroupOf(other, run);
    if (other.region !== run.region || other.epoch !== run.epoch || other.name === run.name || isRenamed)
      yield `${describeRun(run)} starts while ${describeRun(other)} runs`;
  }
};

function hasGroupOf({ job }: TaskRun, { group }: TaskRun): boolean {
  return job.TaskGroups.some(({ Name }) => Name === group);
}

export const risingEpochs: Check = function* (run, earlier) {
  if (run.epoch === 0) yield `${describeRun(run)} starts without a lease`;
  const other = earlier.find(
    ({ epoch, region }) => epoch > run.epoch || (epoch === run.epoch && region !== run.region),
  );
  if (other !== undefined) yield `${describeRun(run)} starts after ${describeRun(other)}`;
};

/** Each scheduled time is launched at most once. A launch is a child job, whose ID contains that time. */
export const oneLaunch: Check = function* (run, earlier) {
  if (run.job.ParentID === "") return;
  // Under one lease, replacing an unfinished task, or a task that an operator has stopped, is the same launch.
  const isAnother = ({ job, epoch, name, hasCompleted, isReplaced }: TaskRun) =>
    epoch !== run.epoch ||
    job.CreateIndex !== run.job.CreateIndex ||
    (name === run.name && hasCompleted && !isReplaced);
  const other = earlier.find(
    (it) => it.job.ParentID === run.job.ParentID && launchMs(it.job) === launchMs(run.job) && isAnother(it),
  );
  if (other !== undefined) yield `${describeRun(run)} repeats ${describeRun(other)}`;
};
