// Faults can overlap, and each can be undone alone. A rejected operation changes nothing.
import { runChaos } from "@steppe/chaos";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({
    regions: ["us", { name: "eu", natsNodes: 0 }],
    servers: 1,
    clients: 0,
    acl: true,
    config: () => NO_READ_REPLICAS,
  });
});
afterAll(() => cluster?.close());

const inject = async (line: string) => (await cluster.apply(line))?.id ?? 0;
const states = () => cluster.region("us").processes.map(({ state }) => state);
const kinds = () => cluster.faults.map(({ operation }) => operation.kind);
const ask = async (path: string) => (await cluster.region("us").request("GET", path)).status;

test.each([
  ["crash us/server-7", "unknown part us/server-7: expected one of"],
  ["cut us -from mars", "unknown region mars"],
  ["wipe us", "us/nats-1 is running"],
  ["resume us", "cannot resume us: it must be paused or frozen"],
  ["clock us -offset 1h", "clock requires containers"],
  ["api-refuse us/nats-1", "only to a server or client"],
  ["undo 99", "fault 99 is not active"],
])("%s is refused, and nothing happens", async (line, message) => {
  await expect(cluster.apply(line)).rejects.toThrow(message);

  expect([states(), kinds()]).toEqual([["running", "running"], []]);
});

test.each(["kill", "stop", "pause", "crash", "freeze", "cut"] as const)(
  "%s takes the result of leader(), and undo takes its result",
  async (kind) => {
    const fault = await cluster[kind](await cluster.region("us").leader());
    expect(cluster.faults).toMatchObject([{ id: fault.id, operation: { kind, target: "us/server-1" } }]);

    await cluster.undo(fault);

    expect([states(), kinds()]).toEqual([["running", "running"], []]);
    await cluster.ready();
  },
);

test("a fault on the leader of a region that has none is refused", async () => {
  const kill = await cluster.kill("us/leader");

  await expect(cluster.crash(await cluster.region("us").leader())).rejects.toThrow("the target is undefined");

  expect(kinds()).toEqual(["kill"]);
  await cluster.undo(kill);
  await cluster.ready();
});

test("a cut wins over a later slow link, and undoing it leaves the slow link", async () => {
  const cut = await inject("cut eu -one-way");
  await inject("slow us eu -latency 1ms");
  expect(await ask("/v1/jobs?region=eu")).toBe(500);

  await cluster.undo(cut);

  await eventually(async () => expect(await ask("/v1/jobs?region=eu")).toBe(200));
  expect(kinds()).toEqual(["slow"]);
  await cluster.heal();
});

test("an API fault with -count ends after that many requests, and one without lasts until heal", async () => {
  await inject("api-refuse us -count 2 -path /v1/jobs");
  await inject("api-refuse us -path /v1/nodes");

  expect([await ask("/v1/jobs"), await ask("/v1/jobs"), await ask("/v1/jobs")]).toEqual([503, 503, 200]);
  expect([await ask("/v1/nodes"), kinds()]).toEqual([503, ["api-refuse"]]);
  await cluster.heal();
  expect([await ask("/v1/nodes"), kinds()]).toEqual([200, []]);
});

test("a process stays down until the last fault on it is undone", async () => {
  const kill = await inject("kill us/server-1");
  await inject("pause us");
  expect(states()).toEqual(["paused", "killed"]);
  await expect(cluster.wipe("us")).rejects.toThrow("us/nats-1 is paused");

  const crash = await inject("crash us");
  expect(kinds()).toEqual(["kill", "crash"]);
  await cluster.undo(crash);
  expect([states(), kinds()]).toEqual([["running", "crashed"], ["kill"]]);

  await cluster.undo(kill);
  expect([states(), kinds()]).toEqual([["running", "running"], []]);
});

test("a kill outlasts a freeze, and a freeze outlasts a kill", async () => {
  const kill = await inject("kill us/server-1");
  await cluster.undo(await inject("freeze us"));
  expect([states(), kinds()]).toEqual([["running", "killed"], ["kill"]]);

  const freeze = await inject("freeze us/server-1");
  await cluster.undo(kill);
  expect([states(), kinds()]).toEqual([["running", "frozen"], ["freeze"]]);
  await cluster.undo(freeze);
  expect([states(), kinds()]).toEqual([["running", "running"], []]);
});

test("a chaos run names the API faults that hit no request, and starts NATS before its server", async () => {
  const apiFaults = ["api-refuse us -count 1", "api-delay us -latency 1ms", "api-reset eu"];
  const steps = [...apiFaults, { run: () => ask("/v1/jobs") }, "heal", "api-refuse eu"];
  const { error, notes } = await runChaos(cluster, {
    steps: [...steps, "crash us/nats-1", "crash us/server-1"],
    probes: [{ run: () => true, maxOutageMs: 60_000 }],
    durationMs: 100,
  });

  expect([error, states(), kinds()]).toEqual([undefined, ["running", "running"], []]);
  expect(notes.flatMap((it) => /"(.*)" at .* matched no request/.exec(it)?.[1] ?? [])).toEqual([
    "api-reset eu",
    "api-refuse eu",
  ]);
});

test("the management token works again after its region was wiped", async () => {
  for (const line of ["crash us", "wipe us", "restart us"]) await cluster.apply(line);

  expect([await ask("/v1/acl/tokens"), kinds()]).toEqual([200, []]);
});
