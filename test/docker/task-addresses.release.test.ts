// With node agents in containers, a docker task reaches those of another region, however it learns their addresses.
import { ContainerCluster } from "@steppe/cluster/testing";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { buildImages, findEngine } from "./engine.ts";
import { ask, expectReach, onlyAddress, publishedPeer, runPeer } from "./peers.ts";

test("docker tasks reach another region by TCP and UDP, also on one static port", async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  const small = { servers: 1, workers: 0, natsNodes: 0 } as const;
  await using cluster = await ContainerCluster.start({ ...small, regions: ["us", "eu"], dockerJobs: true });
  const api = cluster.region("us").http;
  const template = '{{ range nomadService "process|nearest" }}{{ .Address }}:{{ .Port }}{{ end }}';
  await runPeer(api, "eu", "process", { driver: "raw_exec" });
  // Whichever region starts second finds the host's port taken.
  for (const region of ["us", "eu"]) {
    await runPeer(api, region, "plain", { staticPort: 17_001, addressMode: "driver", template });
    await runPeer(api, region, "bridged", { staticPort: 17_002, addressMode: "alloc", mode: "bridge" });
  }
  const published = (id: string) => Promise.all([publishedPeer(api, "us", id), publishedPeer(api, "eu", id)]);
  const [[us, eu], [usBridged, euBridged]] = await Promise.all([published("plain"), published("bridged")]);
  for (const address of [us, usBridged]) {
    (await cluster.connectToTask("127.0.0.1", Number(address.split(":")[1]))).destroy();
  }
  const inEu = (service: string) => `/v1/service/${service}?region=eu`;
  const fromTask = async (url: string) => onlyAddress(await ask(us, "tcp", url));

  await expectReach(us, "eu/process", () => ask(us, "template"));
  await expectReach(us, "eu/plain", () => ask(eu, "env", "NOMAD_ADDR_peer"));
  await expectReach(usBridged, "eu/bridged", () => ask(euBridged, "env", "NOMAD_ADDR_peer"));
  await expectReach(us, "eu/bridged", () => ask(euBridged, "env", "NOMAD_ALLOC_ADDR_peer"));
  for (const id of ["plain", "bridged"]) {
    await expectReach(us, `eu/${id}`, async () => onlyAddress(await ask(us, "taskApi", inEu(id))));
    await expectReach(us, `eu/${id}`, () => fromTask(`us-api:4646${inEu(id)}`));
    await expectReach(us, `eu/${id}`, () => fromTask(`us-api:4646${inEu(`${id}-direct`)}`));
  }
  await expectReach(us, "eu/plain", () => fromTask("eu-api:4646/v1/service/plain?nearest"));
  const ownNode = await ask(us, "env", "NOMAD_IP_peer");
  await expectReach(us, "eu/plain", () => fromTask(`${ownNode}:4646${inEu("plain")}`));
  for (const path of ["/v1/job/plain/services", "/v1/service/plain?region=*", "/v1/service/plain?all"]) {
    expect(await ask(us, "tcp", `us-api:4646${path}`)).toContain(`"Address":"${ownNode}"`);
    expect((await call("GET", `${api}${path}`)).text).not.toContain(`"Address":"${ownNode}"`);
  }

  const relayed = await ask(eu, "env", "NOMAD_ADDR_peer");
  await cluster.partition("eu");
  const attempts = await Promise.all([ask(us, "tcp", relayed), ask(us, "udp", relayed)]);
  expect(attempts).toEqual([expect.stringContaining("AbortError"), expect.stringContaining("AbortError")]);
  expect((await call("GET", `http://${eu}/`)).text).toBe("eu/plain");
  await cluster.heal();

  await Promise.all([cluster.kill("us/client-1"), cluster.kill("eu/client-1")]);
  await Promise.all([cluster.restart("us/client-1"), cluster.restart("eu/client-1")]);
  await expectReach(us, "eu/plain", () => ask(eu, "env", "NOMAD_ADDR_peer"));
  await expectReach(eu, "us/bridged", () => ask(usBridged, "env", "NOMAD_ADDR_peer"));
  expect(await Promise.all([published("plain"), published("bridged")])).toEqual([
    [us, eu],
    [usBridged, euBridged],
  ]);
});
