// A cluster of containers, with a peer as a docker task in us and in eu.
import { ContainerCluster, type ContainerOptions } from "@steppe/cluster/testing";
import { afterAll, beforeAll, expect } from "vitest";
import type { Setup } from "../support/network-cases.ts";
import { runPeer } from "../support/network-peers.ts";
import { buildImages, findEngine } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";

export const image = "steppe:dev";

export function emulatorOf({ networkName }: ContainerCluster): string {
  return `${networkName}-network-emulator-1`;
}

/** Starts the cluster before the tests of the calling suite, and closes it after them. */
export function useNetworkCluster(
  options: ContainerOptions = {},
): () => Setup & { readonly cluster: ContainerCluster } {
  let cluster: ContainerCluster;
  let peers: Omit<Setup, "cluster">;
  beforeAll(async () => {
    process.env.DOCKER_HOST = findEngine();
    buildImages();
    cluster = await ContainerCluster.start({ regions: ["us", "eu"], natsNodes: 0, dockerJobs: true, ...options });
    const [us, eu] = await Promise.all([
      runPeer(cluster, "us", { image, mode: "bridge" }),
      runPeer(cluster, "eu", { image }),
    ]);
    peers = { us, eu, runInEu: (job, first) => runPeer(cluster, "eu", { job, first, image }) };
  });

  afterAll(async () => {
    await cluster?.close();
    expect(engineContents().filter((name) => name.includes(cluster.networkName))).toEqual([]);
  });

  return () => ({ ...peers, cluster });
}
