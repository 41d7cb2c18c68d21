import type { DisconnectStrategy, Job, MigrateStrategy, RestartPolicy, TaskGroup } from "@steppe/proto";
import { failoverPolicyOf } from "../job/failover.ts";
import { quote } from "../text/go-text.ts";
import { nested } from "../text/multi-error.ts";
import { formatDuration, SECOND } from "../time.ts";
import { validateAffinities, validateConstraints, validateSpreads } from "./constraint.ts";
import { metaProblems } from "./environment.ts";
import { portsOf, validateGroupNetworks } from "./network.ts";
import { validateReschedule } from "./reschedule.ts";
import { validateGroupServices, validateScriptChecks } from "./services.ts";
import { validateTask } from "./task.ts";
import { validateUpdate } from "./update.ts";
import { validateVolume } from "./volume.ts";

export function validateGroup(group: TaskGroup, job: Job): string[] {
  const labels = new Set(
    group.Networks.slice(0, 1)
      .flatMap(portsOf)
      .map(({ Label }) => Label),
  );
  return [
    ...basics(group),
    ...metaProblems(group.Meta),
    ...validateConstraints(group.Constraints),
    ...validateAffinities(group.Affinities, job.Type),
    ...restart(group),
    ...validateSpreads(group.Spreads, job.Type),
    ...reschedule(group, job),
    ...disk(group),
    ...update(group, job),
    ...migrate(group, job),
    ...validateDisconnect(group.Disconnect, job.Type),
    ...maxRunDuration(group, job),
    ...taskList(group),
    ...volumes(group, job),
    ...nested("Task group network validation failed: ", validateGroupNetworks(group)),
    ...nested("Task group service validation failed: ", validateGroupServices(group)),
    ...nested("Task group service check validation failed: ", validateScriptChecks(group)),
    ...nested("Task group scaling policy validation failed: ", validateScaling(group, job)),
    ...group.Tasks.flatMap((task) =>
      nested(`Task ${task.Name} validation failed: `, validateTask(task, group, job, labels)),
    ),
  ];
}

function basics(group: TaskGroup): string[] {
  const errors: string[] = [];
  if (group.Name === "") errors.push("Missing task group name");
  else if (group.Name.includes("\0")) errors.push("Task group name contains null character");
  if ((group.Count ?? 0) < 0) errors.push("Task group count can't be negative");
  if (group.Tasks.length === 0) errors.push("Missing tasks for task group");
  return errors;
}

function restart(group: TaskGroup): string[] {
  if (group.RestartPolicy === undefined) return [`Task Group ${group.Name} should have a restart policy`];
  return validateRestart(group.RestartPolicy);
}

function reschedule(group: TaskGroup, job: Job): string[] {
  const policy = group.ReschedulePolicy;
  if (job.Type === "system" || job.Type === "sysbatch") {
    return policy === undefined ? [] : ["System or sysbatch jobs should not have a reschedule policy"];
  }
  if (policy === undefined) return [`Task Group ${group.Name} should have a reschedule policy`];
  return validateReschedule(policy);
}

function disk(group: TaskGroup): string[] {
  if (group.EphemeralDisk === undefined) return [`Task Group ${group.Name} should have an ephemeral disk object`];
  const size = group.EphemeralDisk.SizeMB ?? 0;
  return size < 10 ? [`minimum DiskMB value is 10; got ${size}`] : [];
}

function update(group: TaskGroup, job: Job): string[] {
  if (group.Update === undefined) return [];
  const allowed = job.Type === "service" || job.Type === "system";
  return [
    ...(allowed ? [] : [`Job type ${quote(job.Type)} does not allow update block`]),
    ...validateUpdate(group.Update),
  ];
}

function migrate(group: TaskGroup, job: Job): string[] {
  if (group.Migrate === undefined) return [];
  if (job.Type !== "service") return [`Job type ${quote(job.Type)} does not allow migrate block`];
  return validateMigrate(group.Migrate);
}

function maxRunDuration(group: TaskGroup, job: Job): string[] {
  if (group.MaxRunDuration === undefined) return [];
  const errors: string[] = [];
  if (group.MaxRunDuration <= 0) errors.push("MaxRunDuration must be greater than zero");
  if (job.Type !== "batch" && job.Type !== "sysbatch") {
    errors.push(`Job type ${quote(job.Type)} does not allow max_run_duration`);
  }
  return errors;
}

function taskList(group: TaskGroup): string[] {
  const errors: string[] = [];
  const seen = new Map<string, number>();
  group.Tasks.forEach((task, i) => {
    const earlier = seen.get(task.Name);
    if (task.Name === "") errors.push(`Task ${i + 1} missing name`);
    else if (earlier !== undefined) errors.push(`Task ${i + 1} redefines '${task.Name}' from task ${earlier}`);
    else seen.set(task.Name, i + 1);
  });
  if (group.Tasks.filter((task) => task.Leader).length > 1) errors.push("Only one task may be marked as leader");
  return errors;
}

function volumes(group: TaskGroup, job: Job): string[] {
  const canaries = group.Update?.Canary ?? 0;
  return Object.entries(group.Volumes).flatMap(([name, volume]) => {
    const error = validateVolume(volume, job.Type, group.Count ?? 0, canaries);
    return error === undefined ? [] : [`Task group volume validation for ${name} failed: ${error}`];
  });
}

const RECONCILE = ["", "best_score", "keep_original", "keep_replacement", "longest_running"];

function validateDisconnect(disconnect: DisconnectStrategy | undefined, jobType: string): string[] {
  if (disconnect === undefined) return [];
  const { LostAfter, StopOnClientAfter, Reconcile = "" } = disconnect;
  const errors: string[] = [];
  if (StopOnClientAfter !== undefined) {
    if (jobType !== "service" && jobType !== "batch") {
      errors.push("stop_after can only be used with service or batch job types");
    }
    if (StopOnClientAfter < 0) errors.push("stop_after cannot be a negative duration");
    if (LostAfter !== undefined) errors.push("Disconnect cannot be configured with both lost_after and stop_after");
  }
  if ((LostAfter ?? 0) < 0) errors.push("lost_after cannot be a negative duration");
  if (!RECONCILE.includes(Reconcile)) errors.push(`reconcile option is invalid: ${Reconcile}`);
  return errors;
}

function validateMigrate(migrate: MigrateStrategy): string[] {
  const { MaxParallel = 0, HealthCheck = "", MinHealthyTime = 0, HealthyDeadline = 0 } = migrate;
  const errors: string[] = [];
  if (MaxParallel < 0) errors.push(`MaxParallel must be >= 0 but found ${MaxParallel}`);
  if (HealthCheck === "") {
    if (MaxParallel > 0) errors.push("Missing HealthCheck");
  } else if (HealthCheck !== "checks" && HealthCheck !== "task_states") {
    errors.push(`Invalid HealthCheck: ${quote(HealthCheck)}`);
  }
  if (MinHealthyTime < 0) errors.push(`MinHealthyTime is ${formatDuration(MinHealthyTime)} and must be >= 0`);
  if (HealthyDeadline < 0) errors.push(`HealthyDeadline is ${formatDuration(HealthyDeadline)} and must be >= 0`);
  if (MinHealthyTime > HealthyDeadline) errors.push("MinHealthyTime must be less than HealthyDeadline");
  return errors;
}

const INTERVAL_MIN = 5 * SECOND;

function validateRestart(policy: RestartPolicy): string[] {
  const { Attempts = 0, Interval = 0, Delay = 0, Mode = "" } = policy;
  const errors: string[] = [];
  if (Mode !== "delay" && Mode !== "fail") errors.push(`Unsupported restart mode: ${quote(Mode)}`);
  if (Attempts === 0 && Mode !== "fail") {
    errors.push(`Restart policy ${quote(Mode)} with ${Attempts} attempts is ambiguous`);
  }
  if (Interval < INTERVAL_MIN) {
    errors.push(`Interval can not be less than ${formatDuration(INTERVAL_MIN)} (got ${formatDuration(Interval)})`);
  }
  if (Attempts * Delay > Interval) {
    errors.push(
      `Nomad can't restart the TaskGroup ${Attempts} times in an interval of ${formatDuration(Interval)} ` +
        `with a delay of ${formatDuration(Delay)}`,
    );
  }
  return errors;
}

function validateScaling(group: TaskGroup, job: Job): string[] {
  const scaling = group.Scaling;
  if (scaling === undefined) return [];
  const { Min: min = 0, Max: max = -1 } = scaling;
  const count = group.Count ?? 0;
  const errors: string[] = [];
  if (scaling.Type === "") errors.push("missing scaling policy type");
  if (max < 0) errors.push("maximum count must be specified and non-negative");
  else if (max < min) errors.push("maximum count must not be less than minimum count");
  if (min < 0) errors.push("minimum count must be specified and non-negative");
  if (max < count) errors.push("task group count must not be greater than maximum count in scaling policy");
  const isIdleStandby = count === 0 && failoverPolicyOf(job)?.standbys.includes(job.Region);
  if (count < min && !isIdleStandby) {
    errors.push("task group count must not be less than minimum count in scaling policy");
  }
  return errors.map((text) => `Scaling policy invalid: ${text}`);
}
