/** The log is to have several replicas on a NATS server that is not clustered. Waiting does not help. */
export class ReplicasError extends Error {
  constructor(replicas: number) {
    super(
      `nats.replicas is ${replicas}, but the NATS server is not part of a cluster: ` +
        `run a JetStream cluster of at least ${replicas} nodes, or set nats.replicas = 1`,
    );
    this.name = "ReplicasError";
  }
}
