// Job files for scenarios: one group "g" with a task "main" that runs a shell script.

export interface JobParts {
  /** Default "app". */
  readonly id?: string;
  /** Default "service". */
  readonly type?: string;
  /** Default: sleep until stopped. */
  readonly script?: string;
  /** Further HCL inside the job, the group and the task. */
  readonly job?: string;
  readonly group?: string;
  readonly task?: string;
}

/** A rollout that takes little time, and fails soon if health is never reported. */
export const QUICK_UPDATE = `update {
  max_parallel      = 1
  min_healthy_time  = "200ms"
  healthy_deadline  = "29s"
  progress_deadline = "30s"
}`;

/** For scenarios whose results name the node. */
export const ON_FIRST_NODE = `constraint {
  attribute = "\${node.unique.name}"
  value     = "east-client-1"
}`;

export function jobFile({
  id = "app",
  type = "service",
  script = "exec sleep 600",
  job = "",
  group = "",
  task = "",
}: JobParts): string {
  return `job "${id}" {
  type = "${type}"
  ${job}
  group "g" {
    ephemeral_disk { size = 10 }
    ${group}
    ${taskBlock("main", script, task)}
  }
}
`;
}

export function taskBlock(name: string, script: string, more = ""): string {
  return `task "${name}" {
  driver = "raw_exec"
  config {
    command = "/bin/sh"
    args    = ["-c", ${JSON.stringify(script)}]
  }
  resources {
    cpu    = 100
    memory = 64
  }
  logs {
    max_files     = 2
    max_file_size = 1
  }
  ${more}
}`;
}
