// The safety checks. Each compares a task that has just started with all tasks that started earlier.
import { describeRun, type TaskRun } from "../../world/lease-node.ts";
import { launchMs } from "../job.ts";

type Check = (run: TaskRun, earlier: readonly TaskRun[]) => Iterable<string>;

/** Tasks of two regions, of two lease epochs, or with the same allocation name never run at the same instant. */
export const oneHolder: Check = function* (run, earlier) {
  for (const other of earlier) {
    if (other.endMs <= run.startMs) continue;
    // A renamed group must not overlap with its old name. An added group may run beside the existing groups.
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
  // Within an epoch, replacing an unfinished task, or a task that an operator has stopped, is the same launch.
  const isAnother = ({ job, epoch, name, hasCompleted, isReplaced }: TaskRun) =>
    epoch !== run.epoch ||
    job.CreateIndex !== run.job.CreateIndex ||
    (name === run.name && hasCompleted && !isReplaced);
  const other = earlier.find(
    (it) => it.job.ParentID === run.job.ParentID && launchMs(it.job) === launchMs(run.job) && isAnother(it),
  );
  if (other !== undefined) yield `${describeRun(run)} repeats ${describeRun(other)}`;
};
