// A region's scheduler and autopilot settings. A change is read, merged and written back with an index check.
import { apiCommand } from "../../api/connection.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print } from "../../output/print.ts";

const CONFLICT = "the configuration was changed meanwhile, or has another modify index; nothing was written";

export const getScheduler = apiCommand({
  usage: "operator scheduler get-config [options]",
  description: "Shows the scheduler's configuration.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const reply = await api.call("GET /v1/operator/scheduler/configuration");
    if (await printFormatted(flags, reply)) return 0;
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
  description: "Changes the scheduler's configuration. What is not named stays; -name=false turns a setting off.",
  flags: {
    "check-index": flag.number("N", "Only if the configuration's modify index is N."),
    "scheduler-algorithm": flag.text("binpack|spread", "How nodes are ranked."),
    "memory-oversubscription": flag.toggle("Let tasks use memory up to their memory_max."),
    "reject-job-registration": flag.toggle(
      "Refuse to register, dispatch and scale jobs, except for management tokens.",
    ),
    "pause-eval-broker": flag.toggle("Process no evaluations."),
    "preempt-system-scheduler": flag.toggle("System jobs may preempt allocations."),
    "preempt-service-scheduler": flag.toggle("Service jobs may."),
    "preempt-batch-scheduler": flag.toggle("Batch jobs may."),
    "preempt-sysbatch-scheduler": flag.toggle("Sysbatch jobs may."),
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
  description: "Shows the limits by which a replica of the log counts as healthy.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const config = await api.call("GET /v1/operator/autopilot/configuration");
    const about = facts([
      ["LastContactThreshold", config.LastContactThreshold],
      ["MaxTrailingLogs", config.MaxTrailingLogs],
    ]);
    if (!(await printFormatted(flags, config))) print(about);
    return 0;
  },
});

export const setAutopilot = apiCommand({
  usage: "operator autopilot set-config [options]",
  description: "Changes the limits by which a replica of the log counts as healthy.",
  flags: {
    "last-contact-threshold": flag.text("DURATION", "How long it may be silent; less than 10s counts as 10s."),
    "max-trailing-logs": flag.number("N", "How many entries it may be behind."),
  },
  maxNames: 0,
  async run({ api, flags }) {
    const before = await api.call("GET /v1/operator/autopilot/configuration");
    const body = merged(before, {
      LastContactThreshold: flags["last-contact-threshold"],
      MaxTrailingLogs: flags["max-trailing-logs"],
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
