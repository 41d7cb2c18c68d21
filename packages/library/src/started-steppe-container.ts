import type { ContainerCluster } from "@steppe/cluster/testing";
import type { GenericContainer, StartedNetwork } from "testcontainers";

/** The variables that `join` last set on each container, which a later `join` must not take for the user's. */
const joinedWith = new WeakMap<GenericContainer, Map<string, string>>();

/**
 * A running cluster that other containers can join. Get it from `SteppeContainer.start`. After `stop()`, its other
 * methods throw.
 */
export class StartedSteppeContainer implements AsyncDisposable {
  readonly #cluster: ContainerCluster;
  readonly #network: StartedNetwork;
  #isStopped = false;

  /** @internal */
  constructor(cluster: ContainerCluster, network: StartedNetwork) {
    this.#cluster = cluster;
    this.#network = network;
  }

  /** Returns the cluster itself: for faults, for the ledger, and as the first argument of `runChaos`. */
  getCluster(): ContainerCluster {
    this.#checkRunning();
    return this.#cluster;
  }

  /** Returns the URL of the region's HTTP API for the host: the API proxy of its first running server. */
  getUrl(region: string): string {
    return this.getCluster().region(region).http;
  }

  /**
   * Returns the URL of the region's HTTP API on the cluster's network, such as `http://eu-api:4646`. The name resolves
   * to all its running servers, and requests bypass the API proxy.
   */
  getInternalUrl(region: string): string {
    return `http://${this.getCluster().region(region).name.toLowerCase()}-api:4646`;
  }

  /** Returns the management token, or undefined without access control. */
  getToken(): string | undefined {
    return this.getCluster().token;
  }

  /** Returns the cluster's network, for `GenericContainer.withNetwork`. Do not stop it: `stop()` removes it. */
  getNetwork(): StartedNetwork {
    this.#checkRunning();
    return this.#network;
  }

  /**
   * Configures a container that you have not yet started to run in the region, and returns it. It gets the cluster's
   * network, the labels `steppe.cluster` and `steppe.region`, and the variables `NOMAD_ADDR`, `NOMAD_REGION` and, with
   * access control, `NOMAD_TOKEN`. Variables that you set with `withEnvironment` take precedence.
   */
  join<Container extends GenericContainer>(region: string, container: Container): Container {
    const token = this.getToken();
    setDefaults(container, {
      NOMAD_ADDR: this.getInternalUrl(region),
      NOMAD_REGION: region,
      ...(token !== undefined && { NOMAD_TOKEN: token }),
    });
    return container
      .withNetwork(this.#network)
      .withLabels({ "steppe.cluster": this.#cluster.networkName, "steppe.region": region });
  }

  /**
   * Saves the logs, and removes the cluster's containers, volumes and network. Your own containers are disconnected
   * from the network, and keep running. Calling it again does nothing more.
   */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#cluster.close();
  }

  /** Calls `stop()`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  #checkRunning(): void {
    if (this.#isStopped) throw new Error("this cluster has been stopped: start a new one with SteppeContainer");
  }
}

function setDefaults(container: GenericContainer, defaults: Readonly<Record<string, string>>): void {
  // biome-ignore lint/complexity/useLiteralKeys: the field is protected, and testcontainers has no getter for it.
  const current = new Map(Object.entries(container["environment"]));
  const earlier = joinedWith.get(container) ?? new Map<string, string>();
  for (const [name, value] of Object.entries(defaults)) {
    if (current.get(name) !== earlier.get(name)) continue;
    container.withEnvironment({ [name]: value });
    earlier.set(name, value);
  }
  joinedWith.set(container, earlier);
}
