/** Jobs as clients send them: only what a test is about, the rest by default. */

interface JobParts {
  readonly count?: number;
  readonly type?: string;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly task?: Readonly<Record<string, unknown>>;
  readonly group?: Readonly<Record<string, unknown>>;
  readonly job?: Readonly<Record<string, unknown>>;
  readonly driver?: string;
  readonly cpu?: number;
}

/** The agent configuration that these jobs need outside `-dev` and local clusters. */
export const TEST_DRIVERS = `
  plugin "raw_exec" {
    config { enabled = true }
  }
  plugin "mock_driver" {
    config { enabled = true }
  }`;

/** One group of a mock_driver task, which runs until it is stopped unless `config` says otherwise. */
export function mockTaskJob(id: string, parts: JobParts = {}) {
  return {
    ID: id,
    Type: parts.type ?? "service",
    TaskGroups: [
      {
        Name: "group",
        Count: parts.count ?? 1,
        EphemeralDisk: { SizeMB: 20 },
        Tasks: [
          {
            Name: "task",
            Driver: parts.driver ?? "mock_driver",
            Config: parts.config ?? { run_for: "1h" },
            Resources: { CPU: parts.cpu ?? 20, MemoryMB: 20 },
            LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
            ...parts.task,
          },
        ],
        ...parts.group,
      },
    ],
    ...parts.job,
  };
}

/** A process that runs until it is stopped, with a template of 500 kB. */
export function largeJob(id: string, job: Readonly<Record<string, unknown>> = {}) {
  const config = { command: "/bin/sleep", args: ["600"] };
  const task = { Templates: [{ DestPath: "local/large", EmbeddedTmpl: id.padEnd(500_000, "x") }] };
  return mockTaskJob(id, { driver: "raw_exec", config, task, job });
}

/** Three processes that print hello and go on running. */
export function demoJob(id: string) {
  const script = 'echo "hello from $NOMAD_ALLOC_NAME in $NOMAD_REGION"; exec sleep 3600';
  const task = {
    Name: "greet",
    Driver: "raw_exec",
    Config: { command: "/bin/sh", args: ["-c", script] },
    Resources: { CPU: 50, MemoryMB: 32 },
  };
  return { ID: id, Type: "service", Datacenters: ["dc1"], TaskGroups: [{ Name: "greeters", Count: 3, Tasks: [task] }] };
}
