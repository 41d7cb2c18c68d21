/** Several replicas are configured, but the NATS server is not clustered. Retrying does not help. */
export class ReplicasError extends Error {
  constructor(replicas: number) {
    super(
      `nats.replicas is ${replicas}, but the NATS server is not part of a cluster: ` +
        `run a JetStream cluster of at least ${replicas} nodes, or set nats.replicas = 1`,
    );
    this.name = "ReplicasError";
  }
}
