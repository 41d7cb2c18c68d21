// A region's scheduler and autopilot settings. A change is read, merged and written back with an index check.
import { apiCommand } from "../../api/connection.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print } from "../../output/print.ts";

const CONFLICT = "the configuration was not updated, because its modify index does not match; read it again and retry";
const NO_EFFECT = "A Nomad Enterprise setting. It is stored, and has no effect.";

export const getScheduler = apiCommand({
  usage: "operator scheduler get-config [options]",
  description: "Shows a region's scheduler configuration.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const reply = await api.call("GET /v1/operator/scheduler/configuration");
    if (await printFormatted(flags, reply, { SchedulerConfig: "SchedulerConfiguration" })) return 0;
    const { PreemptionConfig: preemption, ...config } = reply.SchedulerConfig;
    const about = facts([
      ["Scheduler Algorithm", config.SchedulerAlgorithm],
      ["Memory Oversubscription", config.MemoryOversubscriptionEnabled],
      ["Reject Job Registration", config.RejectJobRegistration],
      ["Pause Eval Broker", config.PauseEvalBroker],
      ["Preemption System Scheduler", preemption?.SystemSchedulerEnabled],
      ["Preemption Service Scheduler", preemption?.ServiceSchedulerEnabled],
      ["Preemption Batch Scheduler", preemption?.BatchSchedulerEnabled],
      ["Preemption SysBatch Scheduler", preemption?.SysBatchSchedulerEnabled],
      ["Modify Index", config.ModifyIndex],
    ]);
    print(about);
    return 0;
  },
});

export const setScheduler = apiCommand({
  usage: "operator scheduler set-config [options]",
  description: `Updates a region's scheduler configuration. Settings that are not specified keep their values. Disable
  a setting with false, as in -pause-eval-broker=false.`,
  flags: {
    "check-index": flag.number("N", "Update only if the configuration's modify index is N."),
    "scheduler-algorithm": flag.text("binpack|spread", "Algorithm that ranks nodes for placement."),
    "memory-oversubscription": flag.toggle("Allow tasks to use memory up to their memory_max."),
    "reject-job-registration": flag.toggle(
      "Reject requests to register, dispatch or scale jobs, unless they use a management token.",
    ),
    "pause-eval-broker": flag.toggle("Pause the evaluation broker, so that no evaluations are processed."),
    "preempt-system-scheduler": flag.toggle("Allow system jobs to preempt allocations."),
    "preempt-service-scheduler": flag.toggle("Allow service jobs to preempt allocations."),
    "preempt-batch-scheduler": flag.toggle("Allow batch jobs to preempt allocations."),
    "preempt-sysbatch-scheduler": flag.toggle("Allow sysbatch jobs to preempt allocations."),
  },
  maxNames: 0,
  async run({ api, flags }) {
    const { SchedulerConfig: before } = await api.call("GET /v1/operator/scheduler/configuration");
    const body = merged(before, {
      SchedulerAlgorithm: flags["scheduler-algorithm"],
      MemoryOversubscriptionEnabled: flags["memory-oversubscription"],
      RejectJobRegistration: flags["reject-job-registration"],
      PauseEvalBroker: flags["pause-eval-broker"],
      PreemptionConfig: merged(before.PreemptionConfig, {
        SystemSchedulerEnabled: flags["preempt-system-scheduler"],
        ServiceSchedulerEnabled: flags["preempt-service-scheduler"],
        BatchSchedulerEnabled: flags["preempt-batch-scheduler"],
        SysBatchSchedulerEnabled: flags["preempt-sysbatch-scheduler"],
      }),
    });
    const query = { cas: flags["check-index"] ?? before.ModifyIndex };
    if (!(await api.call("PUT /v1/operator/scheduler/configuration", { body, query })).Updated)
      throw new Error(CONFLICT);
    print("Scheduler configuration updated!");
    return 0;
  },
});

export const getAutopilot = apiCommand({
  usage: "operator autopilot get-config [options]",
  description: "Shows when a log replica counts as healthy, and when servers are removed from or added to the log.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const config = await api.call("GET /v1/operator/autopilot/configuration");
    const about = facts([
      ["CleanupDeadServers", config.CleanupDeadServers],
      ["LastContactThreshold", config.LastContactThreshold],
      ["MaxTrailingLogs", config.MaxTrailingLogs],
      ["MinQuorum", config.MinQuorum],
      ["ServerStabilizationTime", config.ServerStabilizationTime],
      ["EnableRedundancyZones", config.EnableRedundancyZones],
      ["DisableUpgradeMigration", config.DisableUpgradeMigration],
      ["EnableCustomUpgrades", config.EnableCustomUpgrades],
    ]);
    if (!(await printFormatted(flags, config))) print(about);
    return 0;
  },
});

export const setAutopilot = apiCommand({
  usage: "operator autopilot set-config [options]",
  description: `Updates a region's autopilot configuration. Settings that are not specified keep their values. Disable
  a setting with false, as in -cleanup-dead-servers=false.`,
  flags: {
    "cleanup-dead-servers": flag.toggle("Remove dead servers from the log."),
    "last-contact-threshold": flag.text(
      "DURATION",
      "Maximum time since the last contact with a healthy log replica. Values below 10s are treated as 10s.",
    ),
    "max-trailing-logs": flag.number("N", "Maximum number of log entries that a healthy log replica may lag behind."),
    "min-quorum": flag.number("N", "Remove no dead server unless at least N others run."),
    "server-stabilization-time": flag.text(
      "DURATION",
      "How long five servers must have run before the log gets five replicas.",
    ),
    "enable-redundancy-zones": flag.toggle(NO_EFFECT),
    "disable-upgrade-migration": flag.toggle(NO_EFFECT),
    "enable-custom-upgrades": flag.toggle(NO_EFFECT),
  },
  maxNames: 0,
  async run({ api, flags }) {
    const before = await api.call("GET /v1/operator/autopilot/configuration");
    const body = merged(before, {
      CleanupDeadServers: flags["cleanup-dead-servers"],
      LastContactThreshold: flags["last-contact-threshold"],
      MaxTrailingLogs: flags["max-trailing-logs"],
      MinQuorum: flags["min-quorum"],
      ServerStabilizationTime: flags["server-stabilization-time"],
      EnableRedundancyZones: flags["enable-redundancy-zones"],
      DisableUpgradeMigration: flags["disable-upgrade-migration"],
      EnableCustomUpgrades: flags["enable-custom-upgrades"],
    });
    const query = { cas: before.ModifyIndex };
    if (!(await api.call("PUT /v1/operator/autopilot/configuration", { body, query }))) throw new Error(CONFLICT);
    print("Configuration updated!");
    return 0;
  },
});

function merged(before: object | null | undefined, changes: object): object {
  return { ...before, ...Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined)) };
}
