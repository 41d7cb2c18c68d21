import type { ComposeService } from "@steppe/cluster";
import { expect, test } from "vitest";
import type { Scenario } from "../schema/scenario.ts";
import { sharedResource } from "../search/shared-resources.ts";
import { planTrials } from "../search/trials.ts";
import { checkForNewCluster, fitPlan, newLayout, withRequirements } from "./fit.ts";
import { formatScenario } from "./format.ts";
import { parseScenario } from "./parse.ts";
import { type Plan, planScenario } from "./plan.ts";
import { nameOf } from "./steps.ts";

const DOCKER_JOB = { job: { ID: "web", TaskGroups: [{ Name: "web", Tasks: [{ Name: "web", Driver: "docker" }] }] } };
const REGIONS = ["us", "eu", "ap"];

function service(name: string, region?: string, more: Partial<ComposeService> = {}): ComposeService {
  const machine = region && `${region}/service:${name}`;
  return {
    name,
    region,
    machine,
    instanceOf: undefined,
    replicas: 1,
    completes: false,
    port: 80,
    published: [],
    ...more,
  };
}

const SHOP = [service("app", "us"), service("db", "eu", { instanceOf: "store" }), service("tool")];

async function withServices(scenario: Scenario, services = SHOP): Promise<Plan> {
  return {
    ...(await planScenario({ probes: ["service:app/"], ...scenario })),
    project: { services, regions: REGIONS },
  };
}

test.each<[Scenario, object]>([
  [{}, { docker: true, regions: REGIONS, natsNodes: 0, clients: 0 }],
  [{ cluster: { servers: 3 } }, { docker: true, regions: REGIONS, servers: 3 }],
  [{ jobs: [DOCKER_JOB] }, { docker: true, regions: REGIONS, dockerJobs: true }],
])("Compose services with %j get the cluster %j", async (scenario, cluster) => {
  expect(withRequirements(await withServices(scenario)).cluster).toEqual(cluster);
});

test.each<[Scenario, object]>([
  [{ steps: ["crash eu"] }, {}],
  [
    { steps: ["crash eu"], cluster: { docker: true } },
    { docker: true, dockerJobs: true },
  ],
  [{ steps: ["partition eu"] }, { network: true, docker: true, dockerJobs: true }],
])("a docker job with %j gets the cluster %j", async (scenario, cluster) => {
  expect(withRequirements(await planScenario({ ...scenario, jobs: [DOCKER_JOB] })).cluster).toEqual(cluster);
});

test("a docker job on a container cluster without -docker-jobs is rejected with that flag's name", async () => {
  const plan = await planScenario({
    steps: ["crash eu"],
    jobs: [DOCKER_JOB],
    cluster: { docker: true, dockerJobs: false },
  });
  expect(() => checkForNewCluster(withRequirements(plan))).toThrow("-docker-jobs");
});

test.each([
  "crash db",
  "stop db -for 1s",
  "restart service:app#1",
  "freeze service:store",
  "partition app -from db",
  "degrade app eu -latency 5ms",
  "cut service:db|region",
])("%s is accepted as a step on a Compose service", async (step) => {
  const plan = withRequirements(await withServices({ steps: [step] }));
  expect(() => checkForNewCluster(plan)).not.toThrow();
});

test.each<[Scenario, string]>([
  [{ steps: ["crash tool"] }, "the service tool has no region"],
  [{ steps: ["kill db"] }, "kill does not apply to a Compose service"],
  [{ steps: ["crash bd"] }, "unknown region or service bd"],
  [{ steps: ["crash service:db@us"] }, "db is not in us"],
  [{ probes: ["tcp://cache"] }, "unknown service cache"],
  [{ cluster: { regions: ["us"] } }, "the service db is in the unknown region eu"],
])("%j is rejected before a cluster starts", async (scenario, message) => {
  const plan = withRequirements(await withServices(scenario));
  expect(() => checkForNewCluster(plan)).toThrow(message);
});

test("a search targets the services' regions or, with one region, each long-running container", async () => {
  const targets = async (services: ComposeService[]) =>
    planTrials(await withServices({}, services), 1, ["crash"])(0)
      .steps.map(nameOf)
      .sort();
  expect(await targets(SHOP)).toEqual(["crash eu", "crash us"]);
  expect(await targets([service("app", "us", { replicas: 2 }), service("migrate", "us", { completes: true })])).toEqual(
    ["crash service:app#1", "crash service:app#2", "crash us"],
  );
});

test("a search with -kinds stop stops each container, because `stop eu` would spare the services", async () => {
  const trial = planTrials(await withServices({}), 1, ["stop"]);
  const expected = ["stop service:app#1", "stop service:db#1"];
  expect(trial(0).steps.map(nameOf).sort()).toEqual(expected);
  // The third random trial has overlapping faults.
  for (const n of [1, 2, 3]) expect([...new Set(trial(n).steps.map(nameOf))].sort()).toEqual(expected);
});

test("random faults stop services only if `kinds` lists stop", async () => {
  const stepsOf = async (scenario: Scenario, services: ComposeService[]) => {
    const plan = withRequirements(await withServices({ seed: 7, durationMs: 600_000, ...scenario }, services));
    return fitPlan(plan, newLayout(plan)).steps.map(nameOf);
  };
  const byDefault = await stepsOf({}, SHOP);
  expect(byDefault).toContainEqual(expect.stringMatching(/^stop (us|eu)/));
  expect(byDefault).toEqual(await stepsOf({}, []));
  const listed = (await stepsOf({ kinds: ["stop"] }, SHOP)).filter((it) => !it.startsWith("stop ap"));
  expect([...new Set(listed)].sort()).toEqual(["stop service:app#1", "stop service:db#1"]);
});

test("Compose paths are relative to the scenario file, and a replay keeps the options", async () => {
  const text = `cluster {\n compose = "a.yaml"\n compose_regions = { db = "eu" }\n compose_profiles = ["edge"]\n}`;
  const { cluster = {} } = parseScenario(text, "/project/scenario.hcl");
  expect(cluster).toEqual({ compose: ["/project/a.yaml"], composeRegions: { db: "eu" }, composeProfiles: ["edge"] });
  const replay = formatScenario({ ...(await withServices({})), cluster });
  expect(parseScenario(replay, "/elsewhere/scenario.hcl").cluster).toEqual(cluster);
});

test("a scenario file accepts a map in the syntax of its flag", () => {
  const text = `cluster {\n compose_regions = "us, db=eu"\n compose_mounts = ["empty", "./a=b=shared"]\n}`;
  expect(parseScenario(text, "/project/scenario.hcl").cluster).toEqual({
    composeRegions: { "*": "us", db: "eu" },
    composeMounts: { "*": "empty", "./a=b": "shared" },
  });
});

test("the trials of a search run one at a time if the user shares a mount", async () => {
  const plan = await withServices({});
  const whole = { source: "/logs", name: "/logs" };
  const trialWith = (mode: "copy" | "shared"): Plan => {
    const trees = [{ ...whole, whole, isFile: false, isForeign: false, device: undefined, mode, mounts: [], data: [] }];
    return planTrials({ ...plan, project: { services: SHOP, regions: REGIONS, trees } }, 1)(0);
  };
  expect([sharedResource(trialWith("copy")), sharedResource(trialWith("shared"))]).toEqual([undefined, "/logs"]);
});
