// The changes that take a whole node, several regions or a long time. change-cases.ts has the others.
import { Client, type DrainProgress, type JobInput } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { describeSetups } from "./setups.ts";
import { FOR_EVER, shellJob } from "./shell-job.ts";

const SLOW_TO_STOP = 'trap "sleep 2; exit" INT TERM; while true; do sleep 0.2; done';

describeSetups((setup) => {
  const statuses = async (id: string) => (await setup.client.jobs.allocations(id)).map((it) => it.ClientStatus).sort();

  test("a batch job that is rescheduled succeeds with its second allocation", async () => {
    const job = shellJob("again", 'mkdir "$NOMAD_ALLOC_DIR/../../$NOMAD_NAMESPACE" && exit 1; true', { Type: "batch" });
    const ReschedulePolicy = {
      Attempts: 1,
      Interval: 3600e9,
      Delay: 5e9,
      DelayFunction: "constant",
      Unlimited: false,
    } as const;
    const TaskGroups = job.TaskGroups?.map((it) => ({ ...it, ReschedulePolicy }));
    expect(await setup.client.deploy({ ...job, TaskGroups })).toMatchObject({ outcome: "successful" });
    expect(await statuses("again")).toEqual(["complete", "failed"]);
  });

  test("a node's drain ends when its tasks have, or when it is cancelled", async () => {
    const { client } = setup;
    const NodeID = (await client.nodes.list())[0]?.ID ?? "";
    const undrain = () => client.nodes.drain(NodeID, { NodeID, DrainSpec: null, MarkEligible: true });
    await expect(client.drainNode("11111111-1111-1111-1111-111111111111")).rejects.toMatchObject({ code: "not-found" });
    await client.deploy(shellJob("long", FOR_EVER, { Type: "system" }));
    await client.jobs.register({ Job: shellJob("endless", FOR_EVER, { Type: "batch" }) });
    for await (const it of client.jobs.allocations.watch("endless")) if (it[0]?.ClientStatus === "running") break;
    const cancelled = await client.drainNode(NodeID, { onProgress: undrain });
    expect(cancelled).toMatchObject({ outcome: "cancelled" });

    await client.deploy(shellJob("slow", SLOW_TO_STOP));
    const progress: DrainProgress[] = [];
    const options = { deadlineMs: 0, ignoreSystemJobs: true, onProgress: (it: DrainProgress) => progress.push(it) };
    expect(await client.drainNode(NodeID, options)).toEqual({ outcome: "successful", left: 0, detail: "" });
    expect([await statuses("slow"), await statuses("long")]).toEqual([["complete"], ["running"]]);
    expect(progress[0]?.detail).toContain('"slow"');
    await undrain();
    for (const id of ["long", "endless", "slow"]) await client.stop(id, { purge: true });
  });
});

describe("in three regions", () => {
  const REGIONS = ["us", "eu", "ap"];
  let cluster: Cluster;
  let client: Client;
  beforeAll(async () => {
    const config = ({ role }: { role: string }) => (role === "server" ? NO_READ_REPLICAS : {});
    cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, config });
    client = new Client({ address: cluster.region("us").http, env: {} });
  });
  afterAll(() => cluster?.close());

  const inRegions = (names: readonly string[]) => ({
    Multiregion: { Strategy: { MaxParallel: 1 }, Regions: names.map((Name) => ({ Name })) },
  });
  const scriptOf = async (id: string, region: string) =>
    (await client.jobs.get(id, { region })).TaskGroups?.[0]?.Tasks?.[0]?.Config?.args;
  const active = async (id: string, region: string) =>
    (await client.jobs.allocations(id, { region })).filter((it) => it.ClientStatus === "running").length;

  test.concurrent("a job that was read in eu goes to the client's region and namespace", async () => {
    await client.deploy(shellJob("copied"), { region: "eu" });
    await client.namespaces.upsert({ Name: "team" }, { region: "ap" });
    const job = { ...(await client.jobs.get("copied", { region: "eu" })), Meta: { copy: "yes" } };
    const result = await client.with({ region: "ap", namespace: "team" }).deploy(job);
    expect(result).toMatchObject({ outcome: "successful", region: "ap", deployment: { Namespace: "team" } });
    expect(await client.jobs.get("copied", { region: "eu" })).toMatchObject({ Version: 0 });
    expect(await client.deploy(job)).toMatchObject({ region: "eu", version: 1 });
  });

  test.concurrent("a job that does not name the agent's region is promoted, reverted and stopped in all of its own", async () => {
    const job = (n: number) =>
      shellJob("shop", `${SLOW_TO_STOP} # ${n}`, { ...inRegions(["eu", "ap"]), Update: { Canary: 1 } });
    expect(await client.deploy(job(0), { until: "promotable" })).toMatchObject({ outcome: "successful", region: "eu" });
    const first = await scriptOf("shop", "ap");
    const promotableIn = (region: string) => ({ outcome: "promotable", causes: [{ region, state: "promotable" }] });
    expect(await client.deploy(job(1), { until: "promotable" })).toMatchObject(promotableIn("eu"));
    await expect(client.promote("shop")).rejects.toThrow("pass global: true or false");
    expect(await client.promote("shop", { region: "eu", global: false })).toMatchObject(promotableIn("ap"));
    expect(await client.attach("shop", { until: "promotable" })).toMatchObject(promotableIn("ap"));
    expect(await client.promote("shop", { global: true })).toMatchObject({ outcome: "successful", version: 1 });

    expect(await client.revert("shop", { global: true, until: "promotable" })).toMatchObject(promotableIn("eu"));
    expect(await client.promote("shop", { global: true })).toMatchObject({ outcome: "successful", version: 2 });
    expect(await scriptOf("shop", "ap")).toEqual(first);
    const scaled = await client.scale("shop", "group", 2, { region: "ap" });
    expect(scaled).toMatchObject({ outcome: "successful", regions: [{ region: "ap" }] });

    const stopped = await client.stop("shop", { global: true });
    expect(stopped).toMatchObject({ outcome: "successful", regions: [{ region: "eu" }, { region: "ap" }] });
    expect([await active("shop", "eu"), await active("shop", "ap")]).toEqual([0, 0]);
    expect(await client.attach("shop")).toMatchObject({ outcome: "successful" });
    await client.stop("shop", { global: true, purge: true });
    await expect(client.jobs.get("shop", { region: "ap" })).rejects.toMatchObject({ code: "not-found" });
  });

  test.concurrent.each<[string, Partial<JobInput>]>([
    ["in turns", inRegions(REGIONS)],
    ["at once", { Multiregion: { Regions: REGIONS.map((Name) => ({ Name })) } }],
  ])("a batch job that runs %s fails for the region where it exits with an error", async (name, fields) => {
    const script = 'sleep 1; [ "$NOMAD_REGION" != eu ] || { echo no table >&2; exit 5; }';
    const result = await client.deploy(shellJob(name.replace(" ", "-"), script, { Type: "batch", ...fields }));
    const detail = expect.stringMatching(/Exit Code: 5.*no table/);
    expect(result).toMatchObject({ outcome: "failed", causes: [{ region: "eu", detail }] });
  });

  test.concurrent("a misspelled region ends the deploy at once", async () => {
    const { outcome, causes, regions } = await client.deploy(shellJob("typo", FOR_EVER, inRegions(["us", "ue"])));
    expect([outcome, causes]).toMatchObject(["incomplete", [{ region: "ue", state: "unknown" }]]);
    expect(regions[0]?.state).not.toBe("successful");
  });

  test.concurrent("a singleton's deploy ends when its holder runs it", async () => {
    const fields = { ...inRegions(REGIONS), Meta: { steppe_singleton: "true" } };
    expect(await client.deploy(shellJob("only", FOR_EVER, fields))).toMatchObject({ outcome: "successful" });
    expect(await active("only", "us")).toBe(1);
    expect(await client.stop("only", { global: true })).toMatchObject({ outcome: "successful" });
    expect(await active("only", "us")).toBe(0);
  });

  test("a region's drain ends when its instances have moved", async () => {
    const Meta = { steppe_failover_after: "3s" };
    await client.deploy(shellJob("moving", FOR_EVER, { ...inRegions(["us", "eu"]), Meta }));
    const details: string[] = [];
    const result = await client.drainRegion("eu", { onProgress: ({ detail }) => details.push(detail) });
    expect([result.outcome, details[0]]).toEqual(["successful", expect.stringContaining("Instances left: 1")]);
    expect(await active("moving", "us")).toBe(2);
    expect(result.detail).toMatch(/stay in the region: .*"copied"/);
    await client.regions.undrain("eu");
  });

  test("behind a paused scheduler, a deploy is incomplete, and names only that region", async () => {
    await client.operator.setSchedulerConfiguration({ PauseEvalBroker: true }, { region: "eu" });
    const results = await Promise.all([
      client.deploy(shellJob("stuck", FOR_EVER, inRegions(REGIONS))),
      client.deploy(shellJob("alone"), { region: "eu" }),
    ]);
    const causes = [{ region: "eu", state: "initializing", reasons: [{ kind: "unscheduled" }] }];
    expect(results).toMatchObject(Array(2).fill({ outcome: "incomplete", causes }));
    await client.operator.setSchedulerConfiguration({ PauseEvalBroker: false }, { region: "eu" });
    expect(await client.attach("stuck")).toMatchObject({ outcome: "successful" });
  });
});
