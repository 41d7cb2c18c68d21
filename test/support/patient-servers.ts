import type { ClusterOptions } from "@steppe/cluster";

/** A cluster's `config`, for tests in which no node may be marked down, however long a fault or a stall lasts. */
export const patientServers: NonNullable<ClusterOptions["config"]> = ({ role }) =>
  role === "server" ? { server: { heartbeat_grace: "1h" } } : {};
