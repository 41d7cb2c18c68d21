import type { JobInput } from "@steppe/api-client";

export const FOR_EVER = "exec sleep 3600";

/** A job of one shell script. It is healthy after running for a second, and fails for good at its first exit. */
export function shellJob(ID: string, script = FOR_EVER, fields: Partial<JobInput> = {}, MemoryMB = 20): JobInput {
  const { Type = "service" } = fields;
  const Config = { command: "/bin/sh", args: ["-c", script] };
  const group = {
    Name: "group",
    RestartPolicy: { Attempts: 0, Mode: "fail" },
    ...(Type !== "system" && { ReschedulePolicy: { Attempts: 0, Unlimited: false } }),
    ...(Type !== "batch" && { Update: { MinHealthyTime: 1e9, HealthCheck: "task_states" as const } }),
    Tasks: [{ Name: "task", Driver: "raw_exec", Config, Resources: { CPU: 20, MemoryMB } }],
  } as const;
  return { ID, Type, TaskGroups: [group], ...fields };
}

export const parameterizedJob = (ID: string): JobInput =>
  shellJob(ID, "true", { Type: "batch", ParameterizedJob: { MetaOptional: ["n"] } });
