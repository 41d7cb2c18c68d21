// Logs, files and watches behave alike in every setup.
import { Readable } from "node:stream";
import type { Client } from "@steppe/api-client";
import { type JobInput, type JobLogLine, type JobLogOptions, jobLogs, readBytes } from "@steppe/api-client";
import { until } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import type { Setup } from "./setups.ts";
import { parameterizedJob, shellJob } from "./shell-job.ts";

/** Writes numbered lines until it is stopped, and then how many there were. */
export const counting = (pauseS = 0.02): string =>
  `trap 'end=1' INT TERM; n=0; while [ -z "$end" ]; do n=$((n+1)); echo $n; sleep ${pauseS}; done; echo "total $n"`;

export const numbers = (count: number, from = 1): string[] => Array.from({ length: count }, (_, n) => `${from + n}`);

export interface Tail extends AsyncDisposable {
  readonly lines: readonly JobLogLine[];
  /** The lines of standard output, by allocation. */
  byAllocation(): string[][];
  errors(): JobLogLine[];
}

export function tailOf(client: Client, id: string, options: JobLogOptions = {}): Tail {
  const controller = new AbortController();
  const lines: JobLogLine[] = [];
  const reading = (async () => {
    for await (const line of jobLogs(client, id, { follow: true, ...options, signal: controller.signal }))
      lines.push(line);
  })().catch((error) => error);
  const output = () => lines.filter(({ type }) => type === "stdout");
  return {
    lines,
    byAllocation: () =>
      [...Map.groupBy(output(), (it) => it.allocation).values()].map((all) => all.map((it) => it.text)),
    errors: () => lines.filter(({ type }) => type === "error"),
    async [Symbol.asyncDispose]() {
      controller.abort("enough");
      expect(await reading).toBe("enough");
    },
  };
}

/** Waits until `count` allocations of `counting` have ended, and checks that each line of theirs came once, in order. */
export async function expectCounted(tail: Tail, count: number): Promise<void> {
  await until(
    "the last lines",
    () => tail.byAllocation().filter((it) => it.at(-1)?.startsWith("total")).length === count,
  );
  for (const texts of tail.byAllocation())
    expect(texts).toEqual([...numbers(texts.length - 1), `total ${texts.length - 1}`]);
}

/** Resolves with the ID of the job's allocation once that has the status. */
export async function run(client: Client, Job: JobInput, status = "complete"): Promise<string> {
  await client.jobs.register({ Job });
  for await (const [allocation] of client.jobs.allocations.watch(Job.ID ?? "")) {
    if (allocation?.ClientStatus === status) return allocation.ID;
  }
  throw new Error("the watch has ended");
}

export const all = <T>(items: AsyncIterable<T>): Promise<T[]> => Readable.from(items).toArray();

export function logCases(setup: Setup): void {
  describe.concurrent("logs and watches", () => {
    test("a job's logs wait for the job, and follow it through a rollout to its last line", async () => {
      const { client } = setup;
      await using tail = tailOf(client, "counting", { tail: 0 });
      for (const version of [0, 1]) {
        await client.jobs.register({ Job: shellJob("counting", `${counting(0.05)} # ${version}`) });
        await until("the version's lines", () => tail.lines.some((it) => it.version === version && it.text === "3"));
      }
      await client.jobs.deregister("counting");
      await expectCounted(tail, 2);
      expect(tail.errors()).toEqual([]);
      expect(tail.lines[0]).toMatchObject({ region: setup.region, version: 0, group: "group", task: "task" });
    });

    test("a log or file is read from any start, byte for byte, and a followed log ends with its task", async () => {
      const { client } = setup;
      const script = String.raw`seq 30000; printf 'a\377b' >&2`;
      const allocation = await run(client, shellJob("written", script, { Type: "batch" }));
      const path = "alloc/logs/task.stdout.0";
      const starts = [{ tail: 2 }, { origin: "end", offset: 12 }, { offset: 168_882 }] as const;
      for (const start of starts) {
        expect(await all(client.logs(allocation, "task", { ...start, follow: true }))).toEqual(["29999", "30000"]);
        expect(`${Buffer.concat(await all(readBytes(client, { allocation, path }, start)))}`).toBe("29999\n30000\n");
      }
      expect(await all(client.logs(allocation, "task"))).toEqual(numbers(30_000));
      expect(await all(client.logs(allocation, "task", { tail: 20_000 }))).toEqual(numbers(20_000, 10_001));
      const [line, ...others] = await all(jobLogs(client, "written", { type: "stderr" }));
      expect([Buffer.from(line?.bytes ?? []).toString("latin1"), others]).toEqual(["a\xffb", []]);

      await client.allocations.garbageCollect(allocation);
      expect(await all(jobLogs(client, "written", { type: "stdout" }))).toMatchObject([{ type: "error", allocation }]);
      await expect(all(jobLogs(client, "absent"))).rejects.toMatchObject({ code: "not-found" });
    });

    test("a watch waits for a job, and rejects once it is purged", async () => {
      const { client } = setup;
      const watch = client.jobs.get.watch("late");
      const first = watch.next();
      await expect(client.jobs.get("late")).rejects.toMatchObject({ code: "not-found" });
      await client.jobs.register({ Job: parameterizedJob("late") });
      expect((await first).value).toMatchObject({ ID: "late" });
      await client.jobs.deregister("late", { query: { purge: true } });
      await expect(all(watch)).rejects.toMatchObject({ code: "not-found" });
    });

    test("events of an unknown region reject with that cause", async () => {
      await expect(setup.client.events({ region: "nowhere" }).next()).rejects.toMatchObject({
        code: "no-path-to-region",
      });
    });
  });
}
