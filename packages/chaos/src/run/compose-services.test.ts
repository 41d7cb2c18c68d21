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

test("if a published port was remapped, only a host command that names the old port is rejected", async () => {
  const target = targetWith({ published: [{ wanted: 8080, actual: 12_000 }] }, () => [UP]);
  const check = async (...probes: NonNullable<Scenario["probes"]>) =>
    checkComposeClients(target, await planScenario({ probes }));
  await check("http://127.0.0.1:8080/", { command: "curl app:8080", from: "us" }, "curl localhost:18080");
  await expect(check("curl localhost:8080")).rejects.toThrow("its command names port 8080");
});

test("a probe of a service without a port is rejected with a hint at the steppe.port label", async () => {
  const target = targetWith({}, () => [{ ...UP, port: undefined }]);
  await expect(checkComposeClients(target, await planScenario({ probes: ["tcp://app"] }))).rejects.toThrow(
    "steppe.port",
  );
});
