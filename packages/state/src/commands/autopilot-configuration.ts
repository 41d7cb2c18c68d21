import { SECOND } from "@steppe/model";
import type { AutopilotConfiguration, Outcome, SetAutopilotConfiguration } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";

/** The defaults are Nomad's. */
export function defaultAutopilotConfiguration(): AutopilotConfiguration {
  return {
    CleanupDeadServers: true,
    LastContactThreshold: SECOND / 5,
    MaxTrailingLogs: 250,
    MinQuorum: 0,
    ServerStabilizationTime: 10 * SECOND,
    EnableRedundancyZones: false,
    DisableUpgradeMigration: false,
    EnableCustomUpgrades: false,
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

/** Replaces the configuration. With `CheckIndex`, the write is a check-and-set on `ModifyIndex`. */
export function setAutopilotConfiguration(state: State, step: Step, command: SetAutopilotConfiguration): Outcome {
  const { Config: config, CheckIndex, ModifyIndex } = command;
  if (config === undefined) return refuse(step, "invalid", "autopilot configuration must be specified");
  const before = state.autopilotConfiguration;
  if (CheckIndex && before.ModifyIndex !== ModifyIndex) return done(step, { Updated: false });
  state.autopilotConfiguration = {
    ...config,
    CreateIndex: before.CreateIndex || step.index,
    ModifyIndex: step.index,
  };
  state.touch(step, "operator", "autopilot-configuration", wordOf(config));
  return done(step, { Updated: true });
}

/** Reduces the configuration to one 32-bit word for the state digest. */
function wordOf(config: AutopilotConfiguration): number {
  const { CleanupDeadServers, EnableRedundancyZones, DisableUpgradeMigration, EnableCustomUpgrades } = config;
  const switches = [CleanupDeadServers, EnableRedundancyZones, DisableUpgradeMigration, EnableCustomUpgrades];
  const bits = switches.reduce((word, on, bit) => word + (on ? 2 ** bit : 0), 0);
  const numbers =
    config.LastContactThreshold + config.MaxTrailingLogs + config.MinQuorum + config.ServerStabilizationTime;
  return (bits + numbers * 16) % 2 ** 32;
}
