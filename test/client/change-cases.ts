// Every change of a job can be awaited. changes.release.test.ts has those that need a whole node, or several regions.
import type { JobInput, RegionProgress } from "@steppe/api-client";
import { describe, expect, test } from "vitest";
import type { Setup } from "./setups.ts";
import { FOR_EVER, parameterizedJob, shellJob } from "./shell-job.ts";

const batch = (id: string, script: string) => shellJob(id, script, { Type: "batch" });
const CRASH = "echo no table >&2; exit 3";

export function changeCases(setup: Setup): void {
  const statuses = async (id: string) => (await setup.client.jobs.allocations(id)).map((it) => it.ClientStatus).sort();
  const running = async (id: string) =>
    (await setup.client.jobs.allocations(id)).filter((it) => it.ClientStatus === "running").map((it) => it.JobVersion);

  describe.concurrent("changes", () => {
    test("a deploy succeeds once it is healthy, and again if the job is unchanged", async () => {
      const { client, system, region } = setup;
      const progress: RegionProgress[] = [];
      const result = await client.deploy(shellJob("web"), { onProgress: (it) => progress.push(it) });
      expect(result).toMatchObject({ outcome: "successful", id: "web", region, version: 0, causes: [] });
      expect(result.deployment).toEqual(await client.jobs.latestDeployment("web"));
      expect(result.deployment?.Status).toBe("successful");
      expect(progress.at(-1)).toEqual({ region, state: "successful", detail: "", reasons: [] });
      const traceId = system === "Steppe" ? (await client.traces.ofJob("web"))[0]?.TraceID : undefined;
      expect(result.traceId).toBe(traceId);
      expect(await client.attach("web")).toMatchObject({ outcome: "successful", version: 0, traceId });

      expect(await client.deploy(shellJob("web"))).toMatchObject({ outcome: "successful", version: 0 });
      await expect(client.attach("absent")).rejects.toMatchObject({ code: "not-found" });
    });

    test("a job that the agent has parsed is deployed, though its region is `global`", async () => {
      const JobHCL = `job "parsed" {
        type = "batch"
        task "task" {
          driver = "raw_exec"
          config { command = "/bin/true" }
        }
      }`;
      const job = await setup.client.jobs.parse({ JobHCL, Canonicalize: true });
      expect(await setup.client.deploy(job as JobInput)).toMatchObject({ outcome: "successful", region: setup.region });
    });

    test("canaries are promoted by another client, and the job is scaled, reverted and stopped", async () => {
      const { client } = setup;
      const canary = (n: number) => shellJob("shop", `${FOR_EVER}${n}`, { Update: { Canary: 1 } });
      await client.deploy(canary(0));
      const interrupt = new AbortController();
      const interrupted = client.deploy(canary(1), { signal: interrupt.signal, onProgress: () => interrupt.abort() });
      await expect(interrupted).rejects.toMatchObject({ name: "AbortError" });
      expect(await client.attach("shop", { until: "promotable" })).toMatchObject({ outcome: "promotable", version: 1 });
      expect(await running("shop")).toEqual(expect.arrayContaining([0, 1]));
      expect(await client.promote("shop")).toMatchObject({ outcome: "successful", version: 1 });

      expect(await client.revert("shop", { until: "promotable" })).toMatchObject({ outcome: "promotable", version: 2 });
      await client.promote("shop", { global: true });
      expect((await client.jobs.get("shop")).TaskGroups?.[0]?.Tasks?.[0]?.Config?.args).toContain(`${FOR_EVER}0`);

      expect(await client.scale("shop", "group", 2)).toMatchObject({ outcome: "successful", version: 3 });
      expect((await running("shop")).filter((it) => it === 3)).toHaveLength(2);
      expect(await client.stop("shop")).toMatchObject({ outcome: "successful", version: 4 });
      expect(await running("shop")).toEqual([]);
      await client.stop("shop", { purge: true });
      await expect(client.jobs.get("shop")).rejects.toMatchObject({ code: "not-found" });
    });

    test("a failed deploy says why, also to one who attaches after its rollback", async () => {
      const { client } = setup;
      const Update = { ProgressDeadline: 0, AutoRevert: true };
      await client.deploy(shellJob("crash", FOR_EVER, { Update }));
      await expect(client.revert("crash")).rejects.toThrow('job "crash" has no earlier stable version');
      const detail = expect.stringMatching(/code:? 3.*no table/i);
      const failed = { outcome: "failed", version: 1, causes: [{ detail, reasons: [{ task: "task" }] }] };
      const job = shellJob("crash", CRASH, { Update });
      // On a busy machine, a task can take a second to exit.
      const TaskGroups = job.TaskGroups?.map((it) => ({ ...it, Update: { ...it.Update, MinHealthyTime: 240e9 } }));
      expect(await client.deploy({ ...job, TaskGroups })).toMatchObject(failed);
      expect(await client.attach("crash")).toMatchObject(failed);
      expect(await client.attach("crash", { version: 2 })).toMatchObject({ outcome: "successful" });
    });

    test("a deploy without capacity is incomplete", async () => {
      const { outcome, causes } = await setup.client.deploy(shellJob("huge", FOR_EVER, {}, 1_000_000));
      expect([outcome, causes]).toMatchObject(["incomplete", [{ detail: expect.stringContaining("memory") }]]);
    });

    test("a deploy is superseded by a later registration", async () => {
      const { client } = setup;
      const canary = (script: string) => shellJob("twice", script, { Update: { Canary: 1 } });
      await client.deploy(canary(FOR_EVER));
      const { promise: hasBegun, resolve } = Promise.withResolvers();
      // It waits for a promotion, which never comes.
      const deploying = client.deploy(canary(`${FOR_EVER}1`), { onProgress: resolve });
      await hasBegun;
      await client.jobs.register({ Job: canary(`${FOR_EVER}2`) });
      expect(await deploying).toMatchObject({ outcome: "superseded" });
    });

    test("a dispatched job gets its input, and is awaited to its end", async () => {
      const { client } = setup;
      const job = {
        ...batch("report", 'exit "$NOMAD_META_n"'),
        ParameterizedJob: parameterizedJob("").ParameterizedJob,
      };
      await client.deploy(job);
      const options = { meta: { n: "0" }, payload: "é", idempotencyToken: "once" };
      const [good, bad] = await Promise.all([
        client.dispatch("report", options),
        client.dispatch("report", { meta: { n: "4" } }),
      ]);
      expect([good.outcome, await statuses(good.id)]).toEqual(["successful", ["complete"]]);
      expect((await client.jobs.get(good.id)).Payload).toBe(Buffer.from("é").toString("base64"));
      expect(bad).toMatchObject({ outcome: "failed", causes: [{ detail: expect.stringMatching(/code:? 4/i) }] });
      expect(await client.dispatch("report", options)).toMatchObject({ outcome: "successful", id: good.id });
    });

    test.each<[string, JobInput, string, string[]]>([
      ["a batch job", batch("batch", "sleep 1"), "successful", ["complete"]],
      ["a batch job that fails late", batch("late", "sleep 1; exit 1"), "failed", ["failed"]],
      ["a batch job that cannot start", batch("no", "\0"), "failed", ["failed"]],
      ["a system job", shellJob("system", FOR_EVER, { Type: "system" }), "successful", ["running"]],
      ["a system job without room", shellJob("wide", FOR_EVER, { Type: "system" }, 1_000_000), "incomplete", []],
      ["a system job without a node", shellJob("far", "", { Type: "system", Datacenters: ["x"] }), "incomplete", []],
      [
        "a periodic job",
        shellJob("periodic", "true", { Type: "batch", Periodic: { Enabled: true, SpecType: "cron", Spec: "@yearly" } }),
        "successful",
        [],
      ],
    ])("the deploy of %s ends", async (_, job, outcome, expected) => {
      expect(await setup.client.deploy(job)).toMatchObject({ outcome });
      expect(await statuses(job.ID ?? "")).toEqual(expected);
    });
  });
}
