// testcontainers is an optional peer dependency: only its types are imported here, and `start()` loads the rest.
//
// It is not bundled, because the user's containers and the cluster's network must come from the same copy. The package
// accepts any version of it, so that a project with an older one can still install Steppe. A `SteppeContainer` only
// wraps a `ContainerCluster`, so there is one lifecycle, but their two clients must agree on the engine.
import { ContainerCluster, type ContainerOptions, type RegionOptions } from "@steppe/cluster/testing";
import type { ContainerRuntimeClient } from "testcontainers";
import { StartedSteppeContainer } from "./started-steppe-container.ts";

/**
 * Builds a multi-region cluster in containers, in the style of a testcontainers module. It requires the package
 * `testcontainers`, version 11 or 12. The defaults are those of `ContainerCluster.start`.
 */
export class SteppeContainer {
  #options: ContainerOptions;
  #startupTimeoutMs: number | undefined;

  /** `image` is the image of servers, workers and node agents. Default: this installation of Steppe. */
  constructor(image?: string) {
    this.#options = { image };
  }

  /** Sets the regions: names, or objects with options for one region. Default: `us`, `eu`, `ap`. */
  withRegions(...regions: readonly (string | RegionOptions)[]): this {
    return this.withOptions({ regions });
  }

  /** Sets the number of servers in each region. Default: 2. */
  withServers(servers: number): this {
    return this.withOptions({ servers });
  }

  /** Sets the number of node agents in each region. Default: 1. */
  withClients(clients: number): this {
    return this.withOptions({ clients });
  }

  /** Gives each region one server on its embedded log, without NATS or workers. This is the fastest to start. */
  withEmbeddedLog(): this {
    return this.withOptions({ natsNodes: 0 });
  }

  /** Enables and bootstraps access control. */
  withAcl(): this {
    return this.withOptions({ acl: true });
  }

  /** Sets any options of `ContainerCluster.start`, and keeps the others. */
  withOptions(options: ContainerOptions): this {
    this.#options = { ...this.#options, ...options };
    return this;
  }

  /** Cancels a start that takes longer than this, including the time to build missing images. */
  withStartupTimeout(startupTimeoutMs: number): this {
    this.#startupTimeoutMs = startupTimeoutMs;
    return this;
  }

  /** Starts a new cluster, and resolves when all its regions are ready. A failed start leaves nothing running. */
  async start(): Promise<StartedSteppeContainer> {
    const { getContainerRuntimeClient, StartedNetwork } = await importTestcontainers();
    const client = await getContainerRuntimeClient();
    const cluster = await startWithin(this.#startupTimeoutMs, this.#options);
    try {
      const network = client.network.getById(await findNetwork(client, cluster.networkName));
      return new StartedSteppeContainer(cluster, new StartedNetwork(client, cluster.networkName, network));
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }
}

async function importTestcontainers(): Promise<typeof import("testcontainers")> {
  try {
    return await import("testcontainers");
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ERR_MODULE_NOT_FOUND") throw cause;
    const command = "npm install --save-dev testcontainers (before Node 22, testcontainers@11)";
    throw new Error(`SteppeContainer requires the package testcontainers: ${command}`, { cause });
  }
}

async function startWithin(timeoutMs: number | undefined, options: ContainerOptions): Promise<ContainerCluster> {
  if (timeoutMs === undefined) return await ContainerCluster.start(options);
  const timeout = new AbortController();
  const timer = setTimeout(
    () => timeout.abort(new Error(`the cluster did not start within ${timeoutMs} ms`)),
    timeoutMs,
  );
  const signal = AbortSignal.any([timeout.signal, options.signal ?? timeout.signal]);
  return await ContainerCluster.start({ ...options, signal }).finally(() => clearTimeout(timer));
}

/** Resolves with its ID. The `docker` CLI created it, and testcontainers chooses its engine by other rules. */
async function findNetwork(client: ContainerRuntimeClient, name: string): Promise<string> {
  try {
    return (await client.network.getById(name).inspect()).Id;
  } catch (cause) {
    if ((cause as { statusCode?: number }).statusCode !== 404) throw cause;
    throw new Error(
      "testcontainers and the docker CLI use different Docker engines: set DOCKER_HOST to the one that both should " +
        "use, and remove any tc.host from ~/.testcontainers.properties",
      { cause },
    );
  }
}
