// A pipeline's view of deploys: the CLI on real servers and node agents, whose tasks can be broken in each region.
import { execFile } from "node:child_process";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { shellQuote } from "@steppe/model/text";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { api, cluster, REGIONS } from "../failover/failover-cluster.ts";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

/** Only version 1 works in a broken region. */
const SCRIPT = '[ "$VERSION" != 1 ] && [ -e "$BROKEN-$NOMAD_REGION" ] && exit 1; exec sleep "$SECONDS_TO_RUN"';

export interface Ended {
  readonly code: unknown;
  readonly output: string;
}

/** Types a line into a shell, in which `steppe` asks the agent of `region`. */
export async function type(line: string, region = "us"): Promise<Ended> {
  const script = `steppe() { ${(await steppeCommand()).map(shellQuote).join(" ")} "$@"; }; ${line}`;
  const env = { ...process.env, NOMAD_ADDR: cluster.region(region).http };
  return await new Promise((resolve) => {
    execFile("/bin/sh", ["-c", script], { env, timeout: DEADLINE_MS }, (error, stdout, stderr) =>
      resolve({ code: error ? (error.code ?? "did not end") : 0, output: stdout + stderr }),
    );
  });
}

export async function expectEnd(ending: Promise<Ended>, code: number, text: string | RegExp = ""): Promise<string> {
  const ended = await ending;
  expect(ended.code, ended.output).toBe(code);
  expect(ended.output).toMatch(text);
  return ended.output;
}

/** The last command in backticks that contains `words`. */
export function adviceIn(output: string, words: string): string {
  const commands = [...output.matchAll(/`([^`]*steppe [^`]*)`/g)].map(([, command = ""]) => command);
  return commands.findLast((it) => it.includes(words)) ?? expect.unreachable(`no advice with "${words}" in ${output}`);
}

interface Spec {
  readonly regions?: readonly string[];
  readonly namespace?: string;
  readonly onFailure?: string;
  readonly maxParallel?: number;
  readonly update?: object;
  readonly group?: object;
  readonly count?: number;
  readonly memoryMb?: number;
  readonly job?: Readonly<Record<string, unknown>>;
}

/** A job with one task in each region, which deploy one after the other. With no regions, it is an ordinary job. */
export class App {
  readonly #id: string;
  readonly #spec: Spec;

  constructor(id: string, spec: Spec = {}) {
    this.#id = id;
    this.#spec = spec;
  }

  #path(name: string): string {
    return join(cluster.folder, `${encodeURIComponent(this.#id)}-${name}`);
  }

  breakIn(region: string): Promise<void> {
    return writeFile(this.#path(`broken-${region}`), "");
  }

  mendIn(region: string): Promise<void> {
    return rm(this.#path(`broken-${region}`));
  }

  /** Writes the job file, and returns its quoted path. */
  async file(version: number, changes: Spec = {}): Promise<string> {
    const { regions = REGIONS, maxParallel = 1, memoryMb = 20, ...spec } = { ...this.#spec, ...changes };
    const Multiregion = {
      Strategy: { MaxParallel: maxParallel, OnFailure: spec.onFailure ?? "" },
      Regions: regions.map((Name) => ({ Name })),
    };
    const isBatch = spec.job?.Type === "batch";
    const Job = mockTaskJob(this.#id, {
      count: spec.count ?? 1,
      driver: "raw_exec",
      config: { command: "/bin/sh", args: ["-c", SCRIPT] },
      task: {
        Env: { VERSION: `${version}`, BROKEN: this.#path("broken"), SECONDS_TO_RUN: isBatch ? "0" : "600" },
        Resources: { CPU: 20, MemoryMB: memoryMb },
      },
      group: {
        RestartPolicy: { Attempts: 0, Mode: "fail" },
        ...(spec.job?.Type !== "system" && { ReschedulePolicy: { Attempts: 0, Unlimited: false } }),
        ...(!isBatch && {
          Update: { MinHealthyTime: 5e8, HealthyDeadline: 20e9, ProgressDeadline: 0, ...spec.update },
        }),
        ...spec.group,
      },
      job: { Namespace: spec.namespace, ...(regions.length > 0 && { Multiregion }), ...spec.job },
    });
    await writeFile(this.#path(`${version}.json`), JSON.stringify({ Job }));
    return shellQuote(this.#path(`${version}.json`));
  }

  async run(version: number, changes: Spec = {}, flags = ""): Promise<Ended> {
    return await type(`steppe job run ${flags} -json ${await this.file(version, changes)}`);
  }

  call(region: string, method: string, suffix = "", body?: object): Promise<Json> {
    const path = `job/${encodeURIComponent(this.#id)}${suffix}?namespace=${this.#spec.namespace ?? "default"}`;
    return api(region, method, path, body);
  }

  /** The `VERSION` of each region's running tasks, such as "2 2 1". */
  async running(regions: readonly string[] = REGIONS): Promise<string> {
    const runningIn = async (region: string) => {
      const [allocations, { Versions }] = [
        await this.call(region, "GET", "/allocations"),
        await this.call(region, "GET", "/versions"),
      ];
      return allocations
        .filter((it: Json) => it.ClientStatus === "running" && it.DesiredStatus === "run")
        .map(({ JobVersion }: Json) => Versions.find((it: Json) => it.Version === JobVersion))
        .map((it: Json) => it.TaskGroups[0].Tasks[0].Env.VERSION)
        .join("");
    };
    return (await Promise.all(regions.map(runningIn))).map((it) => it || "-").join(" ");
  }

  untilRunning(wanted: string): Promise<void> {
    return eventually(async () => expect(await this.running()).toBe(wanted));
  }

  /** Waits until `job status` prints a command that contains `words`. */
  advice(words: string): Promise<string> {
    const status = `steppe job status -namespace ${this.#spec.namespace ?? "default"} ${shellQuote(this.#id)}`;
    return eventually(async () => adviceIn((await type(status)).output, words));
  }
}
