// The jobs and names that both systems are given. BENCH_SEED and BENCH_GROUPS change them, to check a gain on other inputs.
import { mockTaskJob } from "../../../test/support/jobs.ts";

export const SEED = Number(process.env.BENCH_SEED ?? 1);
/** The number of groups of a small job, and of a large one. */
export const GROUPS = [1, Number(process.env.BENCH_GROUPS ?? 100)] as const;
export const LOG_MB = 30;
/** The name of the real node. */
export const AGENT = "agent";

const WORDS = "api auth billing cache cart chat feed index mail media orders queue report search shop sync".split(" ");

/** The `n`th of `items` in an order that the seed decides, so that successive calls ask for different things. */
export function pick<T>(items: readonly T[], n: number): T {
  return items[((n + SEED) * 7_919) % items.length] as T;
}

export const word = (n: number): string => pick(WORDS, n);

export const jobName = (n: number): string => `${word(n)}-${word(Math.floor(n / WORDS.length) * SEED)}-${n}`;

export const groupsLabel = (groups: number): string => (groups === 1 ? "1 group" : `${groups} groups`);

/** Every tenth has `count` allocations, on the nodes that only register. */
export function idleJob(n: number, count: number): object {
  return mockTaskJob(jobName(n), n % 10 === 0 ? { type: "batch", count } : { count: 0 });
}

/** A service as people write it, without allocations. Each version changes every task. */
export function jobFile(id: string, groups: number, version: number): string {
  const group = (n: number) => `
  group "${word(n)}-${n}" {
    count = 0
    network {
      port "http" {}
    }
    service {
      name     = "${word(n)}-${n}"
      provider = "nomad"
      port     = "http"
      tags     = ["v${version}", "${word(n + version)}"]
      check {
        type     = "http"
        path     = "/health"
        interval = "10s"
        timeout  = "2s"
      }
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["${600 + n}"]
      }
      env {
        VERSION = "${version}"
        TEAM    = upper(var.team)
      }
      template {
        destination = "local/app.conf"
        data        = "listen {{ env \\"NOMAD_PORT_http\\" }}"
      }
      resources {
        cpu    = ${50 + n}
        memory = 64
      }
    }
  }`;
  const all = Array.from({ length: groups }, (_, n) => group(n)).join("");
  return `variable "team" {\n  default = "${word(version)}"\n}\njob "${id}" {${all}\n}\n`;
}

/** Runs `script` on the real node. */
export function scriptJob(id: string, script: string, count = 1, type = "service"): object {
  return mockTaskJob(id, {
    type,
    count,
    driver: "raw_exec",
    job: { Constraints: [{ LTarget: `\${node.unique.name}`, Operand: "=", RTarget: AGENT }] },
    config: { command: "/bin/sh", args: ["-c", script] },
    task: {
      LogConfig: { MaxFiles: 1, MaxFileSizeMB: 2 * LOG_MB },
      Actions: [{ Name: "greet", Command: "/bin/echo", Args: ["hello"] }],
    },
    group: {
      EphemeralDisk: { SizeMB: 3 * LOG_MB },
      Update: type === "service" ? { MinHealthyTime: 1e8 } : undefined,
      Services: [{ Name: id, Provider: "nomad" }],
      Scaling: { Min: 0, Max: 100 },
    },
  });
}

/** Its deployment waits for the operator. */
export function canaryJob(id: string, version: number): object {
  const group = { Update: { Canary: 1, MaxParallel: 1, HealthCheck: "manual" } };
  return mockTaskJob(id, { group, task: { Env: { VERSION: String(version) } } });
}
