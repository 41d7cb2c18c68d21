// The runner against a cluster that only keeps a list of faults.
import { expect, test } from "vitest";
import { describeResult } from "../report/text.ts";
import { expectedLayout } from "../target/target.ts";
import { runChaos } from "./run-chaos.ts";
import { FakeCluster, ShopCluster, serve } from "./testing/fake-cluster.ts";

const HOUR_MS = 3_600_000;

test("a drain is undone after its region is up again", async () => {
  const cluster = new FakeCluster();
  await cluster.run({ steps: ["drain eu", "crash eu"] });
  expect(cluster.applied).toEqual(["drain eu", "crash eu", "undo 2", "undo 1"]);
});

test("a live check counts tasks, and remembers their jobs for when the servers are down", async () => {
  const cluster = new FakeCluster();
  const listed = ["shop", "other", "shop"].map((JobID, n) => ({ ID: "abc"[n], JobID }));
  const directHttp = `http://127.0.0.1:${await serve((_, response) => response.setHeader("content-type", "application/json").end(JSON.stringify(listed)))}`;
  cluster.parts.push({
    id: "eu/server-1",
    region: "eu",
    role: "server",
    state: "running",
    http: "",
    directHttp,
    rpc: "",
  });
  const checks = [1, 2].map((running) => ({ atMs: 10, job: "shop", live: true, running }));

  const remembered = await cluster.run({ steps: [{ atMs: 0, run: () => cluster.parts.pop() }], checks });
  const unknown = await cluster.run({ checks });

  expect(remembered.expectations.slice(0, 2)).toMatchObject([
    { status: "held" },
    { status: "violated", observed: "1 in eu" },
  ]);
  expect(unknown.expectations[0]).toMatchObject({
    status: "violated",
    observed: "cannot find the job of allocation a: no server in eu lists it",
  });
});

test("a run undoes its own faults, and leaves earlier ones", async () => {
  const cluster = new FakeCluster();
  await cluster.apply({ kind: "cut", target: "eu" });
  const { faults, notes } = await cluster.run({ steps: ["pause eu -for 1ms", "cut eu", "crash eu"] });
  expect(cluster.applied.slice(1)).toEqual(["pause eu", "undo 2", "cut eu", "crash eu", "undo 4", "undo 5"]);
  expect(faults.map(({ endMs }) => endMs !== undefined)).toEqual([true, false, false]);
  expect(notes).toEqual([expect.stringMatching(/before the run.*: cut eu/), expect.stringContaining("no probe")]);
});

test("the final cleanup restores a process's dependencies before it restarts the process", async () => {
  const cluster = new FakeCluster();
  cluster.parts = expectedLayout({}).processes.map((it) => ({ ...it, http: "", directHttp: "", rpc: "" }));
  await cluster.run({ steps: ["cut eu/nats-1", "pause us", "kill eu/nats-1", "kill eu/server-1", "crash eu"] });
  expect(cluster.applied.slice(5)).toEqual(["undo 2", "undo 1", "undo 3", "undo 4", "undo 5"]);
});

test("a run that could check nothing does not pass", async () => {
  const cluster = new FakeCluster();
  const summary = await cluster.ledger.check();
  cluster.ledger.check = async () => ({ ...summary, acknowledged: 0, confirmed: 0 });
  expect(await cluster.run({ steps: ["crash eu"] })).toMatchObject({
    verdict: "error",
    error: expect.stringContaining(
      'could not check "no lost writes to Steppe\'s own state": no write was acknowledged',
    ),
  });
  expect(await cluster.run({ steps: ["crash eu"], probes: [{ run: () => true }] })).toMatchObject({
    verdict: "passed",
  });
});

test("a run does not pass if its probe made no attempt during a fault", async () => {
  const { error } = await new FakeCluster().run({
    probes: [{ run: () => true, intervalMs: HOUR_MS, maxOutageMs: 0 }],
    steps: ["heal -at 5ms", "crash eu -at 10ms -for 1010ms"],
    durationMs: 1_030,
  });
  expect(error).toContain('no attempt during "crash eu"');
});

test("a fault that a later step has ended is not undone again", async () => {
  const cluster = new FakeCluster();
  const result = await cluster.run({ steps: ["cut eu -for 15ms", "heal"], probes: [{ run: () => true }] });
  expect(cluster.applied).toEqual(["cut eu", "heal"]);
  expect(result).toMatchObject({ verdict: "passed", notes: [], faults: [{ endMs: expect.any(Number) }, {}] });
});

test.each([
  ["crash", 'could not apply "crash eu"', ["crash eu", "undo 1"]],
  ["undo", 'could not undo "cut eu"', ["crash eu", "cut eu", "undo 2", "undo 1"]],
])("a run in which %s fails does not pass, and still cleans up", async (failsAt, message, applied) => {
  const cluster = Object.assign(new FakeCluster(), { failsAt });
  const result = await cluster.run({ steps: ["crash eu", "cut eu"] });
  expect(describeResult(result)).toContain(`Could not run: ${message}: the engine said no`);
  expect(cluster).toMatchObject({ applied, writers: 0 });
});

test("an interrupted run undoes its faults, and leaves every expectation unchecked", async () => {
  const [cluster, stop] = [new FakeCluster(), new AbortController()];
  const steps = ["crash eu -at 0s", { atMs: 1, run: () => stop.abort() }];
  const result = await cluster.run(
    { steps, probes: [{ run: () => true }], durationMs: HOUR_MS },
    { signal: stop.signal },
  );
  expect(result.verdict).toBe("interrupted");
  expect(result.expectations.map(({ status }) => status)).toEqual(Array(5).fill("unchecked"));
  expect(cluster).toMatchObject({ faults: [], writers: 0 });
});

test("a function probe that hangs after a step has an open outage, however long its interval", async () => {
  let isBroken = false;
  const breakIt = () => {
    isBroken = true;
    return () => (isBroken = false);
  };
  const result = await new FakeCluster().run({
    probes: [{ run: () => !isBroken || new Promise(() => {}), intervalMs: HOUR_MS, timeoutMs: 20, maxOutageMs: 0 }],
    steps: [{ name: "break", run: breakIt }],
  });
  expect(describeResult(result)).toContain("still down at the end: timed out after 20ms");
  expect([result.verdict, isBroken]).toEqual(["violated", false]);
  expect(result.scenario).toContain('# The step "break" calls a function');
});

test("a probe that passes during a fault, but never after the undo, is a violation", async () => {
  let isWedged = false;
  const scenario = {
    probes: [{ name: "shop", run: () => !isWedged }],
    steps: [{ run: () => () => (isWedged = true) }],
  };
  const cluster = await ShopCluster.start("us/client-1");
  expect(describeResult(await cluster.run(scenario))).toContain(
    "VIOLATED   shop: passes within 0s after the last fault",
  );
  isWedged = false;
  const checks = [{ atMs: Infinity, probe: "shop", passes: false }];
  expect(await cluster.run({ ...scenario, checks })).toMatchObject({ verdict: "passed" });
});

test("a probe that fails at the end of the run is repeated until it recovers", async () => {
  let calls = 0;
  const result = await new FakeCluster().run({
    probes: [{ run: () => ![2, 3].includes(++calls), intervalMs: HOUR_MS, maxOutageMs: HOUR_MS }],
  });
  expect(result).toMatchObject({
    verdict: "passed",
    notes: ["The run has no fault."],
    probes: [{ outages: [{ isOpen: false }] }],
  });
});

test("a check is retried only for withinMs, and a count fails if a region does not respond", async () => {
  let calls = 0;
  const run = () => ++calls > 2;
  const result = await new FakeCluster().run({
    checks: [
      { atMs: 0, run },
      { atMs: 1, run, withinMs: HOUR_MS },
      { atMs: 2, running: 0, live: false },
    ],
  });
  expect(result.expectations.slice(0, 3).map(({ status, observed }) => `${status}: ${observed}`)).toEqual([
    "violated: returned false",
    "held: passed",
    "violated: eu did not respond",
  ]);
  expect(result.regions[0]?.samples).toMatchObject([{ leader: "unknown", allocations: "unknown" }]);
});

test("a probe that never passes ends the run with its reason, before any fault", async () => {
  const url = `http://127.0.0.1:${await serve((_, response) => response.writeHead(302).end())}/`;
  const cluster = new FakeCluster();
  const { error } = await cluster.run({
    probes: [{ url, timeoutMs: HOUR_MS }],
    steps: ["crash eu"],
    readyTimeoutMs: 1,
  });
  expect(error).toBe(`not ready within 1ms:\n  probe ${url}: status 302`);
  expect(cluster.applied).toEqual([]);
});

test("a region and an instance that hang do not hold up a service probe", async () => {
  let isFrozen = false;
  const frozen = await serve(
    (_, response) => isFrozen || response.setHeader("content-type", "application/json").end("[]"),
  );
  const healthy = await serve(({ url }, response) => response.writeHead(url === "/health?full" ? 204 : 404).end());
  const instances = JSON.stringify([frozen, healthy].map((Port) => ({ Address: "127.0.0.1", Port })));
  const api = await serve((_, response) => response.setHeader("content-type", "application/json").end(instances));
  const cluster = new FakeCluster();
  cluster.parts = Object.entries({ eu: frozen, us: api }).map(([region, port]) => {
    const http = `http://127.0.0.1:${port}`;
    return { id: `${region}/server-1`, region, role: "server", state: "running", http, directHttp: http, rpc: "" };
  });
  const { verdict, probes } = await cluster.run({
    probes: [{ service: "shop/health?full", timeoutMs: HOUR_MS, maxOutageMs: 0 }],
    steps: [{ run: () => (isFrozen = true) }],
  });
  expect([verdict, probes[0]?.samples.at(-1)?.detail]).toEqual(["passed", `127.0.0.1:${healthy} in us`]);
});

test("a cluster takes one run at a time, and is free again after a run that was rejected", async () => {
  const cluster = new FakeCluster();
  const scenario = { steps: ["crash eu"], durationMs: 10 };
  await expect(runChaos(cluster, { steps: ["crash mars"] })).rejects.toThrow("unknown region");

  const first = runChaos(cluster, scenario);
  await expect(runChaos(cluster, scenario)).rejects.toThrow("another chaos run is using this cluster");

  expect([(await first).verdict, (await runChaos(cluster, scenario)).verdict]).toEqual(["passed", "passed"]);
});

test("a URL probe reaches an address that only the cluster can connect to", async () => {
  const port = await serve(({ headers }, response) =>
    response.writeHead(headers.host === "shop.invalid" ? 200 : 404).end(),
  );
  const cluster = Object.assign(new FakeCluster(), { network: {} });
  const { connect } = cluster;
  cluster.connect = (host, asked) =>
    `${host}:${asked}` === "shop.invalid:80" ? connect("127.0.0.1", port) : Promise.reject(new Error("no route"));
  expect(await cluster.run({ probes: ["http://shop.invalid/"], readyTimeoutMs: 1 })).toMatchObject({
    verdict: "passed",
  });
});
