// Faults of a node reach its docker tasks, and no other node's on the same engine.

import { execFileSync } from "node:child_process";
import { Cluster, ContainerCluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import { beforeAll, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { patientServers } from "../support/patient-servers.ts";
import { checksPass, expectAll, HTTPD, type Instance, serve, serving, webJob } from "../support/web-service.ts";
import { buildImages, findEngine } from "./engine.ts";
import { onlyAddress } from "./peers.ts";
import { importSmallImage } from "./small-image.ts";

const image = "steppe-test/node-faults:1";
const NODE = "us/client-1";
const SMALL = {
  servers: 1,
  workers: 0,
  natsNodes: 0,
  config: patientServers,
} as const;

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(image);
});

function containersOf(instances: readonly Instance[]): string[] {
  const names = execFileSync("docker", ["ps", "-a", "--format", "{{.Names}}"], { encoding: "utf8" }).split("\n");
  return names.filter((name) => instances.some(({ allocation }) => name.includes(allocation)));
}

/** `meanwhile` is called during each fault. */
async function freezeAndCrash(
  cluster: Cluster | ContainerCluster,
  instances: readonly Instance[],
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const [node] = cluster.region("us").clients;
  const before = (await node?.tasks()) ?? [];
  for (const { allocation } of instances) {
    expect(before.filter((it) => it.allocation === allocation)).toMatchObject([{ task: "task", state: "running" }]);
  }

  await cluster.freeze(NODE);
  await expectAll(instances, "hangs");
  expect(new Set(await node?.tasks())).toEqual(new Set(before.map((it) => ({ ...it, state: "frozen" }))));
  await meanwhile?.();
  await cluster.resume(NODE);
  await cluster.kill(NODE);
  await expectAll(instances, "answers");

  await cluster.crash(NODE);
  await expectAll(instances, "ECONNREFUSED");
  expect([await node?.tasks(), containersOf(instances)]).toEqual([[], []]);
  await meanwhile?.();
  await cluster.restart(NODE);
}

test("on processes, containers follow their own node's faults and end with the cluster", async () => {
  await using cluster = await Cluster.start({ ...SMALL, regions: ["us", "eu"] });
  const [us, eu] = [cluster.region("us").http, cluster.region("eu").http];
  const [web, neighbour] = await Promise.all([serve(us, "web", { image }), serve(eu, "web", { image })]);

  await freezeAndCrash(cluster, [web], () => expectAll([neighbour], "answers"));
  expect(await serving(us, "web")).toEqual(web);

  await cluster.freeze("eu");
  await cluster.close();
  expect(containersOf([web, neighbour])).toEqual([]);
});

test("in containers, docker jobs answer the host and each other, and follow their node's faults", async () => {
  buildImages();
  await using cluster = await ContainerCluster.start({ ...SMALL, regions: ["us"], dockerJobs: true });
  const { http, clients } = cluster.region("us");
  await call("PUT", `${http}/v1/jobs`, { Job: webJob("process") });
  await call("PUT", `${http}/v1/jobs`, { Job: webJob("refused", { mode: "bridge" }) });
  const back = await serve(http, "back", { image });
  const page = '{{ range nomadService "back" }}http://{{ .Address }}:{{ .Port }}/{{ end }}';
  const lookUp = "wget -qO /local/listed http://us-api:4646/v1/service/back";
  const script = `wget -qO /local/fetched "$(cat /local/index.html)"; ${lookUp}; ${HTTPD}`;
  const front = await serve(http, "front", { image, mode: "bridge", page, script });

  expect(await (await fetch(`${front.url}fetched`)).text()).toBe("back");
  const listed = onlyAddress(await (await fetch(`${front.url}listed`)).text());
  expect(`http://${listed}/`).toBe(await (await fetch(front.url)).text());
  for (const instance of [back, front]) {
    expect(instance.url).toContain("//127.0.0.1:");
    await checksPass(http, instance);
  }
  await until("the process is seen too", async () => (await clients[0]?.tasks())?.length === 3);
  const refusal = async () => (await call("GET", `${http}/v1/job/refused/allocations`)).text;
  await until("it says why", async () => (await refusal()).includes("only containers can join"));

  await freezeAndCrash(cluster, [back, front]);
  expect([await serving(http, "back"), await serving(http, "front")]).toEqual([back, front]);

  await cluster.close();
  expect(containersOf([back, front])).toEqual([]);
});
