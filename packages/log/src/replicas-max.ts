/** The most NATS nodes that keep a replica of the log. */
export const REPLICAS_MAX = 5;
