// Docker tasks in a cluster of containers, under `partition` and `degrade`. The tests share it, in order.
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { networkCases } from "../support/network-cases.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { engineContents } from "./engine-contents.ts";
import { emulatorOf, useNetworkCluster } from "./network-cluster.ts";
import { startRegistry } from "./registry.ts";
import { docker, IMAGE, SLEEP } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

const setup = useNetworkCluster({
  // A singleton moves only with a majority of three.
  regions: ["us", "eu", "ap"],
  config: ({ role }) => (role === "server" ? NO_READ_REPLICAS : {}),
});

function jobOf(ID: string, image: string, more: object = {}): object {
  const [command, ...args] = SLEEP;
  const task = { Name: ID, Driver: "docker", Config: { image, command, args }, Resources: { CPU: 100, MemoryMB: 32 } };
  return { ID, TaskGroups: [{ Name: ID, Update: { MinHealthyTime: 1e8 }, Tasks: [task] }], ...more };
}

/** The regions in which a container of the singleton runs, according to the engine. */
function holders(): string[] {
  const format = '--format={{.Label "steppe.agent_container"}}';
  const agents = docker("ps", "--filter=label=steppe.singleton", "--filter=status=running", format);
  return [...agents.matchAll(/-(\w+)-client/g)].map(([, region = ""]) => region);
}

test("no privileged container runs before the first fault that needs it", () => {
  expect(engineContents()).not.toContain(emulatorOf(setup().cluster));
});

describe("between two tasks", () => networkCases(setup));

describe("a newcomer's first docker jobs", () => {
  beforeAll(() => importSmallImage(IMAGE));

  test("a local image without a tag runs, although its registry refuses it", async () => {
    const { cluster } = setup();
    const registry = await startRegistry(IMAGE, "somebody", "else");
    const image = `${registry.address}/app`;
    docker("tag", IMAGE, image);
    onTestFinished(() => {
      registry.close();
      docker("rmi", "--force", image);
    });
    await cluster.run(jobOf("app", image));
    expect(registry.requests).not.toEqual([]);
  });

  test("a docker singleton moves under a partition and never runs twice, nor outlives its node's container", async () => {
    const { cluster } = setup();
    const Meta = { steppe_singleton: "true", steppe_failover_after: "15s" };
    await cluster.run(
      jobOf("primary", IMAGE, { Meta, Multiregion: { Regions: ["us", "eu", "ap"].map((Name) => ({ Name })) } }),
    );
    const seen = new Set([holders().join()]);

    await cluster.partition("us");
    await eventually(() => expect(seen.add(holders().join())).toContain("eu"));
    // Polling can miss the short time without a holder.
    expect([...seen].filter(Boolean)).toEqual(["us", "eu"]);

    await cluster.pause("eu/client-1");
    expect(holders()).toEqual([]);
    await cluster.resume("eu/client-1");
    await cluster.kill("eu/client-1");
    expect(holders()).toEqual([]);
  });
});
