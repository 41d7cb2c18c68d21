import { isFault, OPERATION_KINDS } from "@steppe/cluster";
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ClusterShape, Probe, Scenario } from "../schema/scenario.ts";
import { expectedLayout } from "../target/target.ts";
import { checkForNewCluster, fitPlan, shapeDifferences, withRequirements } from "./fit.ts";
import { formatScenario } from "./format.ts";
import { parseScenario } from "./parse.ts";
import { type Plan, planScenario } from "./plan.ts";
import { nameOf } from "./steps.ts";

const SET = { name: "orders", model: "set", write: "true", read: "true" } as const;

const fitted = async (scenario: Scenario): Promise<Plan> =>
  fitPlan(await planScenario(scenario), expectedLayout(scenario.cluster ?? {}));
const replayed = (plan: Plan): Promise<Plan> => fitted(parseScenario(formatScenario(plan), "/elsewhere/scenario.hcl"));
const schedule = ({ steps }: Plan): string[] => steps.map((it) => `${it.atMs}+${it.forMs ?? ""} ${nameOf(it)}`);

test.each<[string[], string[], number]>([
  [["crash eu"], ["2000+ crash eu"], 30_000],
  [["crash eu", "wipe eu", "restart eu"], ["2000+ crash eu", "11333+ wipe eu", "20666+ restart eu"], 30_000],
  [["cut eu -at 1m -from us -for=5s"], ["60000+5000 cut eu -from us"], 75_000],
  [["crash eu -at 0s", "wipe eu", "restart eu -at 4s"], ["0+ crash eu", "2000+ wipe eu", "4000+ restart eu"], 30_000],
])("the steps %j get their start times, and the run its duration", async (steps, expected, durationMs) => {
  const plan = await fitted({ steps });
  expect([schedule(plan), plan.durationMs]).toEqual([expected, durationMs]);
});

test.each<[object, string]>([
  [{}, "nothing to test"],
  [{ steps: ["explode eu"] }, 'unknown operation "explode"'],
  [{ steps: ["crash mars"] }, "unknown region mars: expected one of us, eu, ap"],
  [{ steps: ["cut eu -from us/server-3"] }, "unknown part us/server-3"],
  [{ steps: ["clock eu -offset 1m"] }, "requires a cluster in containers"],
  [{ steps: ["api-reset eu/nats-1"] }, "only to a server or client"],
  [{ steps: ["crash *"] }, "unknown region *"],
  [{ steps: ["crash eu/nats-1", "wipe eu"] }, "eu/server-1 will be running"],
  [{ steps: ["crash eu -for 1s", "wipe eu"] }, "will be running"],
  [{ steps: ["freeze eu", "restart eu", "resume eu"] }, "must be paused or frozen"],
  [{ steps: ["crash eu", "freeze eu"] }, "will be crashed"],
  [{ steps: ["restart eu -for 1s"] }, "cannot be undone"],
  [{ steps: ["undo 1"] }, 'set "for" on the fault'],
  [{ steps: ["crash eu -at 5"] }, "-at must be a duration"],
  [{ steps: ["crash eu -at 4s -for 2s"], durationMs: 5_000 }, "it lasts until 6s, but the run ends at 5s"],
  [{ steps: ["crash eu"], seed: 1 }, "either a seed or faults"],
  [{ steps: ["crash eu"], kinds: ["cut"] }, "set a seed"],
  [{ seed: 1, kinds: ["heal"] }, "unknown kind of random fault heal"],
  [{ seed: 1, expect: { maxOutageMs: 1 } }, "require a probe"],
  [{ seed: 1, expect: { maxOutage: "1s" } }, "unknown option maxOutage"],
  [{ seed: 1, durationMs: "5s" }, "durationMs must be milliseconds"],
  [{ seed: 1, jobs: ["missing.hcl"] }, "cannot read missing.hcl"],
  [{ seed: 1, jobs: [{ job: { ID: "a", Region: "mars" } }] }, "job a: unknown region mars"],
  [{ probes: ["service:shop/"] }, "unknown service shop"],
  [{ probes: ["service:/health"] }, "NAME/PATH"],
  [{ probes: ["udp://shop"] }, "not a valid http, https or tcp URL"],
  [{ probes: ["tcp://shop"] }, "unknown service shop"],
  [{ probes: ["tcp://10.0.0.1"] }, "expected tcp://HOST:PORT or tcp://SERVICE"],
  [{ probes: [{ url: "tcp://shop:1", from: "eu/server-1" }] }, "unknown region or node eu/server-1"],
  [{ probes: [{ url: "http://shop", command: "true" }] }, "requires exactly one of url, service and command"],
  [{ probes: [{ url: "http://shop", region: "eu" }] }, "region applies only to a service or command probe"],
  [{ probes: [{ command: "true", namespace: "shop" }] }, "namespace requires service"],
  [{ probes: [{ service: "shop", dir: "/" }] }, "dir applies only to a command probe"],
  [{ probes: ["true", "true"] }, "two probes are named true"],
  [
    { probes: [{ command: "true", timeoutMs: 5, maxLatencyMs: 9 }] },
    "its timeout (5ms) must be longer than its latency limit (9ms)",
  ],
  [{ checks: [{ atMs: 0, probe: "shop" }] }, "unknown probe shop"],
  [{ checks: [{ atMs: 0, job: "shop", running: 0 }] }, "unknown job shop"],
  [{ checks: [{ running: 1 }] }, '"at" must be a time'],
  [{ checks: [{ atMs: 0, run: () => true, live: true }] }, "live requires running"],
  [{ steps: ["drain eu/client-1"] }, "drain applies to a whole region"],
  [{ steps: ["partition eu"] }, "start it with -network or -docker"],
  [{ seed: 1, kinds: ["degrade"] }, "start it with -network or -docker"],
  [
    {
      seed: 1,
      cluster: { network: true },
      jobs: [{ job: { ID: "a", TaskGroups: [{ Tasks: [{ Driver: "docker" }] }] } }],
    },
    "use -docker -docker-jobs",
  ],
  [{ seed: 1, cluster: { latency: "1ms", network: false } }, "latency requires network"],
  [{ steps: ["crash job:shop"] }, "unknown job shop"],
  [{ steps: ["cut eu -from service:shop"] }, "unknown service shop"],
  [{ steps: ["crash job:shop@mars"] }, "unknown region mars"],
  [{ steps: ["crash job:shop#0"] }, "invalid target job:shop#0"],
  [{ steps: ["crash job:shop|passing"] }, "invalid target"],
  [{ steps: ["crash job:shop"], cluster: { clients: 0 } }, "there is no node"],
  [{ steps: ["crash eu"], aim: true }, "set a seed"],
  [{ seed: 1, aim: true }, "aim requires a service or system job"],
  [{ seed: 1, expect: { maxJobRecoveryMs: 1 } }, "requires a job"],
  [{ probes: [{ service: "shop", minInstances: 0 }] }, "at least 1"],
  [{ workloads: [{ ...SET, model: "queue" }] }, "model must be one of set, register, exclusive"],
  [{ workloads: [{ ...SET, model: undefined }] }, "model is required"],
  [{ workloads: [{ ...SET, write: undefined }] }, "requires write and read, or else client"],
  [{ workloads: [{ ...SET, model: "exclusive" }] }, "write does not apply"],
  [{ workloads: [{ ...SET, cas: "true" }] }, "cas applies only to the register model"],
  [{ workloads: [{ ...SET, client: "./client" }] }, "cannot be combined with read"],
  [{ workloads: [{ ...SET, failureCodes: [0] }] }, "exit codes from 1 to 255"],
  [{ workloads: [{ ...SET, regions: ["mars"] }] }, 'workload "orders": unknown region mars'],
  [{ workloads: [{ ...SET, service: "redis" }] }, "unknown service redis"],
  [{ workloads: [{ ...SET, image: "redis" }] }, "image requires a cluster in containers"],
  [{ workloads: [SET, SET] }, "two workloads are named orders"],
  [{ steps: [{ command: "true", forMs: 1 }] }, '"for" requires undo'],
  [{ steps: [{ do: "crash eu", atMs: Infinity }] }, "can only run a command"],
  [{ steps: [{ do: "crash eu", from: "us" }] }, "from requires command"],
  [{ checks: [{ atMs: 0, command: "true", region: "eu" }] }, "set from"],
])("%j is rejected", async (scenario, message) => {
  await expect(planScenario(scenario).then(checkForNewCluster)).rejects.toThrow(message);
});

test.each([
  ['expect {\n  max_outgae = "1s"\n}', 'a.hcl:2:3: unknown key "max_outgae"'],
  ["\nfailure {}", 'a.hcl:2:1: unknown key "failure"'],
  ["\nfault {}", "a.hcl:2:1: a fault block requires a name"],
  ['\nfault "crash" { command = "true" }\nseed = 1', 'a.hcl:2:1: fault "crash": its name is that of a built-in kind'],
  ['\nstep { do = "crash holder:db" }', "unknown exclusive workload db"],
  ["duration = 30", "a.hcl:1:1: duration must be a duration"],
  ["cluster {}\ncluster {}", 'a.hcl:2:1: only one "cluster"'],
  ['probe { command = "true" }', "a.hcl:1:1: a probe block requires a name"],
  ['probe "a" {}', 'a.hcl:1:1: probe "a": requires exactly one of'],
  ['\nstep { do = "wipe eu" }', 'a.hcl:2:1: step "wipe eu": eu/nats-1 will be running'],
])("the file %j is rejected with its line", async (text, message) => {
  await expect(async () => await fitted(parseScenario(text, "a.hcl"))).rejects.toThrow(message);
});

test.each<[Scenario, boolean | undefined]>([
  [{ steps: ["partition eu"] }, true],
  [{ seed: 1, kinds: ["crash", "degrade"] }, true],
  [{ steps: ["crash eu"], cluster: { latency: "40ms" } }, true],
  [{ steps: ["cut eu"] }, undefined],
  [{ seed: 1 }, undefined],
])("a new cluster for %j gets a network, also in the replay: %s", async (scenario, network) => {
  const plan = withRequirements(await planScenario(scenario));
  const { cluster } = await replayed(fitPlan(plan, expectedLayout(plan.cluster)));
  expect([cluster.network, cluster.latency]).toEqual([network, scenario.cluster?.latency]);
});

test("a cluster in containers satisfies a scenario's need for a network; plain processes do not", () => {
  expect(shapeDifferences({ network: true }, { docker: true })).toEqual([]);
  expect(shapeDifferences({ network: true }, {})).toEqual(["network is not set, not true"]);
});

test.each([false, true])("aimed faults (overlap: %s) name only the job's regions and instances", async (overlap) => {
  const Regions = [
    { Name: "us", Count: 2 },
    { Name: "ap", Count: 1 },
  ];
  const jobs = [{ job: { ID: "shop", Multiregion: { Regions }, TaskGroups: [{ Count: 0 }] } }];
  const plan = await fitted({ jobs, seed: 1, aim: true, overlap, durationMs: 900_000 });
  const targets = ["us", "ap", ...(overlap ? [] : ["job:shop@us#1", "job:shop@us#2", "job:shop@ap#1"])];
  expect(new Set(plan.steps.map(nameOf))).toEqual(new Set(targets.flatMap((it) => [`crash ${it}`, `freeze ${it}`])));
  expect(schedule(await replayed(plan))).toEqual(schedule(plan));
});

test("random jitter is never above the latency", async () => {
  const { steps } = await fitted({ cluster: { network: true }, seed: 1, kinds: ["degrade"], durationMs: 900_000 });
  const shares = steps.map(({ do: it }) => (it?.kind === "degrade" ? Number(it.jitterMs) / Number(it.latencyMs) : 2));
  expect(Math.max(...shares)).toSatisfy((most) => most > 0 && most <= 1);
});

test("paths in a scenario file are relative to its directory", () => {
  const text = 'job {\nfile = "j.hcl"\nvar_files = ["../v"]\nvars = { n = [1] }\n}\nprobe "p" { command = "./p" }';
  expect(parseScenario(text, "/a/b/s.hcl")).toMatchObject({
    jobs: [{ file: "/a/b/j.hcl", varFiles: ["/a/v"], vars: { n: "[1]" } }],
    probes: [{ dir: "/a/b" }],
  });
});

test("STEPPE_ variables in a command need no escaping", () => {
  const command = `echo \${STEPPE_VALUE}x`;
  expect(parseScenario(`check { command = "${command}" }`, "s.hcl")).toMatchObject({ checks: [{ command }] });
});

test("a written scenario reads back the same, whatever text it holds", async () => {
  const texts = fc.string({ unit: fc.constantFrom(...'$$%%{{}}"\\\n\r\t\0\b\f~ bé😀\u2028') }).map((it) => `x${it}`);
  await fc.assert(
    fc.asyncProperty(texts, async (text) => {
      const plan = await fitted({
        name: text,
        cluster: { regions: ["eu", "us"], docker: true, diskSizeMb: 2048 },
        jobs: [{ job: { ID: text, Meta: { for: "", [text]: text }, Odd: [null, -1.5, 3e16, {}, []] } }],
        probes: [{ name: text, command: text, minAvailability: 0.995 }],
        workloads: [{ ...SET, name: text, write: text, rate: Infinity, failureCodes: [2] }],
        steps: ["slow us eu -latency 80ms -loss 5% -for 1.5s", { atMs: Infinity, command: text, from: "eu" }],
        checks: [
          { atMs: 0, probe: text, passes: false },
          { atMs: Infinity, command: text },
        ],
        expect: { maxOutageMs: Infinity, maxLostWrites: 2 },
      });
      expect(await replayed(plan)).toMatchObject(plan);
    }),
  );
});

test("a seed always gives the same faults", async () => {
  const plan = await fitted({ seed: 7, durationMs: 120_000 });
  expect(schedule(await replayed(plan))).toEqual(schedule(plan));
  expect(schedule(await fitted({ seed: 8, durationMs: 120_000 }))).not.toEqual(schedule(plan));
  expect(schedule(plan)).toMatchInlineSnapshot(`
    [
      "2000+8000 crash ap/client-1",
      "14000+30000 freeze eu/client-1",
      "48000+15000 slow us ap -latency 400ms",
      "69000+6000 pause ap",
      "79000+20000 cut eu/server-1",
      "103000+10000 kill us",
    ]
  `);
});

test.each<ClusterShape>([{}, { regions: ["one"], natsNodes: 0, clients: 0 }, { servers: 3, natsNodes: 3 }])(
  "random faults on %j are valid, come one at a time, end before the run does, and wipe only if asked",
  async (cluster) => {
    for (let seed = 0; seed < 20; seed++) {
      const { steps, durationMs } = await fitted({ cluster, seed, durationMs: 1_000 + seed ** 2 * 1_000 });
      expect(steps.length).toBeGreaterThan(0);
      expect(
        steps.filter(({ atMs, forMs = Infinity }, n) => atMs + forMs >= (steps[n + 1]?.atMs ?? durationMs)),
      ).toEqual([]);
    }
    const kinds = [...OPERATION_KINDS.filter(isFault), "wipe"];
    const all = await fitted({
      cluster: { ...cluster, docker: true, lossyDisks: true },
      seed: 1,
      kinds,
      overlap: true,
      durationMs: 900_000,
    });
    expect(new Set((await replayed(all)).steps.map((it) => it.do?.kind))).toEqual(new Set(kinds));
  },
);

test.each<[string | Probe, string | undefined]>([
  ["service:shop/health", "us"],
  ["http://shop/", "us"],
  ["tcp://shop", "us"],
  ["./check -from ap", "us"],
  [{ service: "shop/", region: "eu" }, "us"],
  [{ service: "shop/", from: "eu" }, "eu"],
  [{ command: "true", region: "eu" }, undefined],
  [{ command: "true", inside: "app" }, undefined],
  [{ run: () => true }, undefined],
])("with probeFrom us, the probe %j is from %s", async (probe, from) => {
  const { probes } = await planScenario({ probes: [probe, "false"], probeFrom: "us" });
  expect(probes.map((it) => it.from)).toEqual([from, "us"]);
});

test("a replay keeps the place that probeFrom gave", async () => {
  const { probes } = await replayed(await fitted({ probes: ["service:shop/"], probeFrom: "eu/client-1" }));
  expect(probes).toMatchObject([{ from: "eu/client-1" }]);
});

test.each<Scenario>([{ steps: ["crash eu"] }, { probes: [{ service: "shop/", from: "eu" }] }])(
  "probeFrom is rejected for %j, where it would have no effect",
  (scenario) => expect(planScenario({ ...scenario, probeFrom: "us" })).rejects.toThrow("probe_from requires"),
);
