// Job files for scenarios: one group "g" with a task "main" that runs a shell script.

export interface JobParts {
  /** Default "app". */
  readonly id?: string;
  /** Default "service". */
  readonly type?: string;
  /** Default: sleep until stopped. */
  readonly script?: string;
  /** Default "raw_exec". */
  readonly driver?: string;
  /** The task's `config`, instead of a shell that runs `script`. */
  readonly config?: string;
  /** Discards the task's output, which saves Nomad a process for each task. */
  readonly unlogged?: boolean;
  /** Further HCL inside the job, the group and the task. */
  readonly job?: string;
  readonly group?: string;
  readonly task?: string;
}

export const STDOUT = "alloc/logs/main.stdout.0";

export const NO_RETRY = 'restart {\nattempts = 0\nmode = "fail"\n}\nreschedule {\nattempts = 0\nunlimited = false\n}';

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
  ...runner
}: JobParts): string {
  return `job "${id}" {
  type = "${type}"
  ${job}
  group "g" {
    ephemeral_disk { size = 10 }
    ${group}
    ${taskBlock("main", script, task, runner)}
  }
}
`;
}

export const unloggedJobFile = (parts: JobParts): string => jobFile({ ...parts, unlogged: true });

/** As an HCL string, in which nothing is interpolated. */
export const quoted = (text: string): string => JSON.stringify(text).replace(/([$%])\{/g, "$1$1{");

export function templateBlock(destination: string, data: string, more = ""): string {
  return `template {\ndestination = "${destination}"\ndata = ${quoted(data)}\n${more}\n}\n`;
}

export function taskBlock(
  name: string,
  script: string,
  more = "",
  { driver = "raw_exec", config, unlogged }: JobParts = {},
): string {
  const [shell, ...first] = driver === "exec" ? ["/usr/bin/busybox", "sh"] : ["/bin/sh"];
  return `task "${name}" {
  driver = "${driver}"
  config {
    ${config ?? `command = "${shell}"\nargs = ${JSON.stringify([...first, "-c", script])}`}
  }
  resources {
    cpu    = 100
    memory = 64
  }
  logs {
    max_files     = 2
    max_file_size = 1${unlogged ? "\ndisabled = true" : ""}
  }
  ${more}
}`;
}
