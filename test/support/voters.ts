import type { JobInput } from "@steppe/api-client";
import type { Cluster } from "@steppe/cluster";
import { apiAt } from "@steppe/cluster/api";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { mockTaskJob } from "./jobs.ts";

/** A new cluster rejects a singleton until its regions know each other. Only a registration shows that. */
export async function votersAreReady({ regions }: Pick<Cluster, "regions">): Promise<void> {
  const api = apiAt(regions[0]?.http ?? "", regions[0]?.token, DEADLINE_MS);
  const Multiregion = { Regions: regions.map(({ name }) => ({ Name: name })) };
  const Job = mockTaskJob("ready", { count: 0, job: { Meta: { steppe_singleton: "true" }, Multiregion } });
  await until("a singleton is accepted", () => api.call("PUT /v1/jobs", { body: { Job: Job as JobInput } }));
  await api.call("DELETE /v1/job/{id}", { id: Job.ID, query: { global: true, purge: true } });
}
