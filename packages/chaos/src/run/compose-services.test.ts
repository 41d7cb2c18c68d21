import { expect, test } from "vitest";
import { planScenario } from "../scenario/plan.ts";
import type { Scenario } from "../schema/scenario.ts";
import type { ChaosTarget } from "../target/target.ts";
import { ComposeServices, checkComposeClients } from "./compose-services.ts";

const UP = { name: "app-1", service: "app", state: "running", port: 80 };

function targetWith(service: object, containers: () => object[]): ChaosTarget {
  const composeServices = [{ name: "app", published: [], ...service }];
  return { composeServices, composeContainers: async () => containers() } as never;
}

test.each<[object, object | undefined, string[]]>([
  [{}, {}, []],
  [{}, { state: "exited" }, ["service app has exited"]],
  [{}, { health: "unhealthy" }, ["service app is unhealthy"]],
  [{}, undefined, ["container app-1 was removed"]],
  [{}, { state: "completed" }, []],
  [{ port: 80 }, { state: "completed" }, ["service app has exited"]],
  [{}, { state: "completed", health: "unhealthy" }, ["service app has exited"]],
])("a service %j whose container ends as %j has the problems %j", async (service, change, problems) => {
  let containers: object[] = [UP];
  const services = new ComposeServices(targetWith(service, () => containers));
  expect(await services.record()).toEqual([]);
  containers = change === undefined ? [] : [{ ...UP, ...change }];
  expect(await services.problems()).toEqual(problems);
});

const WORKLOAD = { name: "w", model: "set", read: "./list", write: "curl localhost:8080" } as const;

async function checkWithPort(actual: number, scenario: Scenario): Promise<void> {
  const target = targetWith({ replicas: 1, published: [{ wanted: 8080, actual }] }, () => [UP]);
  await checkComposeClients(target, await planScenario(scenario));
}

test.each<Scenario>([
  { probes: [`curl -X POST localhost:8080/orders -H "X: $\{TOKEN:-dev}" # $STEPPE_PORT_8080`] },
  { steps: [{ command: "docker compose stop app" }] },
  { checks: [{ atMs: 0, command: "true" }], probes: ["tcp://app"] },
  { seed: 1, faults: [{ name: "mine", command: "true" }] },
  { workloads: [{ ...WORKLOAD, onHost: true }] },
])("while a port has moved, %j needs the user's word", async (scenario) => {
  await expect(checkWithPort(12_000, scenario)).rejects.toThrow(/port 8080 .*STEPPE_PORT_8080.*allow_host_commands/);
  await checkWithPort(12_000, { ...scenario, allowHostCommands: true });
  await checkWithPort(8080, scenario);
});

test("URLs and commands in containers need no such word, unless they lead back to the port", async () => {
  await checkWithPort(12_000, {
    probes: [
      "http://127.0.0.1:8080/",
      { command: "curl app:8080", from: "us" },
      { command: "curl localhost:8080", inside: "app" },
    ],
    workloads: [WORKLOAD],
  });
  const probes = [{ url: "http://host.docker.internal:8080/", from: "us" }];
  await expect(checkWithPort(12_000, { probes })).rejects.toThrow("connect to the service by its name");
});

test("a probe inside a region is refused a port that is published on this machine, and told the service's name", async () => {
  const from = (url: string) => checkWithPort(8080, { probes: [url], probeFrom: "us" });
  await expect(from("http://localhost:8080/")).rejects.toThrow("not in us: connect to app by its name");
  await from("http://app:8080/");
  await from("http://localhost:4646/");
});

test.each([
  ["ap", "unknown Compose service ap"],
  ["app#2", "app has only 1 container"],
  ["app@eu", "inside must be SERVICE or SERVICE#NUMBER"],
])("inside = %j is rejected", async (inside, message) => {
  const target = targetWith({ replicas: 1 }, () => [UP]);
  const checked = planScenario({ probes: [{ command: "true", inside }] }).then((it) => checkComposeClients(target, it));
  await expect(checked).rejects.toThrow(message);
});

test("a probe of a service without a port is rejected with a hint at the steppe.port label", async () => {
  const target = targetWith({}, () => [{ ...UP, port: undefined }]);
  await expect(checkComposeClients(target, await planScenario({ probes: ["tcp://app"] }))).rejects.toThrow(
    "steppe.port",
  );
});
