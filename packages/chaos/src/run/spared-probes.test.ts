import { expect, test } from "vitest";
import type { ChaosResult } from "../schema/result.ts";
import type { Probe, Scenario } from "../schema/scenario.ts";
import { ComposeCluster, ShopCluster } from "./testing/fake-cluster.ts";

const PARTITION = ["partition eu"];

function noteIn({ notes, error }: ChaosResult): string | undefined {
  expect(error).toBeUndefined();
  return notes.find((it) => it.startsWith("No fault acted directly"));
}

test("a TCP probe from the host under a partition gets a note on its limits, and how to test more", async () => {
  const result = await (await ComposeCluster.start()).run({ probes: ["tcp://db"], steps: PARTITION });
  expect([result.verdict, noteIn(result)]).toEqual([
    "passed",
    "No fault acted directly on the probe tcp://db: it connects from outside all network faults. It shows only that db kept accepting connections. To test more, set `-probe-from us` (or the probe's `from`), or probe a service that depends on db.",
  ]);
});

test.each<[string | Probe, NonNullable<Scenario["steps"]>, RegExp | undefined]>([
  ["http://db:80", PARTITION, /db kept responding, not that other regions could reach it.*-probe-from us/],
  ["service:app/", ["degrade us eu -loss 5%", "cut eu", "heal"], /app kept responding.*-probe-from eu/],
  ["http://127.0.0.1:8080/", PARTITION, /app kept responding.*name the service in place of this machine/],
  ["http://proxy/", PARTITION, /proxy has no region.*give proxy a region/],
  ["tcp://db", ["crash app"], /: no fault stopped db\. .*add `crash db`, send it a request/],
  ["tcp://db:80", ["freeze db"], /: no fault stopped db\./],
  ["tcp://localhost:8080", [...PARTITION, "crash db"], /outside all network faults, and no fault stopped app/],
  ["tcp://proxy", ["crash eu"], /no fault stopped proxy.*give proxy a region/],
  ["tcp://db", [...PARTITION, "crash db"], undefined],
  ["tcp://localhost:9", ["crash db"], undefined],
  ["tcp://db", [...PARTITION, { run: () => {} }], undefined],
  ["tcp://db", [], undefined],
  ["service:app/", [...PARTITION, "crash db"], undefined],
  ["http://proxy/", ["crash db"], undefined],
  ["service:app/", ["cut eu"], undefined],
  [{ run: () => true }, PARTITION, undefined],
])("the probe %j under %j gets the note %s", async (probe, steps, note) => {
  const result = await (await ComposeCluster.start()).run({ probes: [probe], steps });
  expect(noteIn(result)).toEqual(note && expect.stringMatching(note));
});

test("a probe that failed through a dependency gets no note", async () => {
  const cluster = await ComposeCluster.start();
  const { connect } = cluster;
  cluster.connect = (...to) => (cluster.faults.length > 0 ? Promise.reject(new Error("no db")) : connect(...to));
  const result = await cluster.run({ probes: ["service:app/"], steps: PARTITION, expect: { maxOutageMs: 0 } });
  expect([result.verdict, noteIn(result)]).toEqual(["violated", undefined]);
});

test("a probe of a job's service gets the note unless it is inside a region", async () => {
  const cluster = await ShopCluster.start("eu/client-1");
  const run = (from?: string) =>
    Object.assign(cluster, { network: {}, commandIn: async () => [] }).run({
      probes: [{ service: "shop/", ...(from && { from }) }],
      steps: PARTITION,
    });
  expect(noteIn(await run())).toContain("shop kept responding");
  expect(noteIn(await run("us"))).toBeUndefined();
});
