// An outage of a job in two regions. instant.release.test.ts checks that outages are as abrupt as `kill -9`.
import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runChaos } from "@steppe/chaos";
import { AttachedCluster, Cluster, Controls, openControls, until } from "@steppe/cluster";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { newFolder } from "../databases/example.ts";
import { JOB_FILE, StoreClient } from "./client.ts";

const REGIONS = ["us", "eu"];
/** Tolerance for the reported instant, which is converted between two clocks that count whole milliseconds. */
const ROUNDING_MS = 20;

const shared = fs.mkdtempSync(join(tmpdir(), "steppe-instant-"));
const cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, logFolder: false });
const server = await openControls();
server.serve(new Controls(cluster), () => undefined);
afterAll(async () => {
  server.close();
  await cluster.close();
  fs.rmSync(shared, { recursive: true });
});

test("through the control API, a crash stops a job in all regions at the reported instant, amid writes", async () => {
  const [client, report] = [new StoreClient(cluster), newFolder()];
  const watchEachOther = async (): Promise<void> => {
    const [us = "", eu = ""] = (await cluster.service("store")).map(({ address }) => address);
    await Promise.all([client.call(us, `watch ${eu}`), client.call(eu, `watch ${us}`)]);
    await until("both are busy", () => [...client.acknowledged.values()].filter((it) => it.length > 50).length === 2);
  };
  const scenario = {
    jobs: REGIONS.map((region) => ({ file: JOB_FILE, region, vars: { shared } })),
    workloads: [{ ...client.workload, clients: 2, rate: Infinity, timeoutMs: 60_000, recoveryTimeoutMs: 500 }],
    steps: [{ atMs: 0, run: watchEachOther }, "crash job:store -at 100ms -for 100ms"],
    durationMs: 300,
  };

  const { faults } = await runChaos(new AttachedCluster(server.url, undefined), scenario, { report });

  const { operations, startMs = 0, stoppedMs = Number.NaN, undoMs = 0 } = faults[1] ?? {};
  expect(operations).toEqual(["crash us/client-1", "crash eu/client-1"]);
  expect(fs.readdirSync(shared)).toEqual(["values"]);
  const lines = fs
    .readFileSync(join(report, "history.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((it) => JSON.parse(it));
  expect(lines).toContainEqual(expect.objectContaining({ fault: "crash job:store", start: stoppedMs }));
  const calls = lines.filter(({ call, start }) => call && start > 0 && start < undoMs);
  const [served, failed] = [calls.filter((it) => it.outcome === "ok"), calls.filter((it) => it.outcome !== "ok")];
  expect(served.filter(({ start }) => start > stoppedMs + ROUNDING_MS)).toEqual([]);
  expect(failed.filter(({ end }) => end < stoppedMs - ROUNDING_MS)).toEqual([]);
  expect(failed).not.toEqual([]);
  expect(calls.filter(({ start, end }) => start <= stoppedMs + ROUNDING_MS && end >= startMs)).not.toEqual([]);
});

test("freeze and crash do not block the event loop, which the clients share", async () => {
  const listings = vi.spyOn(fs, "readdirSync");
  const waits = [
    vi.spyOn(Atomics, "wait"),
    vi.spyOn(childProcess, "spawnSync"),
    vi.spyOn(childProcess, "execFileSync"),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });

  const { id } = await cluster.apply("freeze us");
  expect(await cluster.process("us/client-1").tasks()).toMatchObject([{ state: "frozen" }]);
  await cluster.undo(id);
  await cluster.crash("us");

  expect([listings, ...waits].flatMap(({ mock }) => mock.calls.map(String))).toEqual([]);
});

test("outages that overlap, and are not awaited, take effect in the order of their calls", async () => {
  await Promise.all([cluster.freeze("eu/client-1"), cluster.crash("eu"), cluster.crash("eu/server-1")]);

  expect(new Set(cluster.processesOf("eu").map(({ state }) => state))).toEqual(new Set(["crashed"]));
  expect(await cluster.process("eu/client-1").tasks()).toEqual([]);
});
