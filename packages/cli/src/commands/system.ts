import { apiCommand } from "../api/connection.ts";

export const gc = apiCommand({
  usage: "system gc [options]",
  description: `Runs garbage collection now. Removes terminal jobs, allocations, evaluations and deployments, and
  nodes that are down, regardless of their age.`,
  flags: {},
  async run({ api }) {
    await api.call("PUT /v1/system/gc");
    return 0;
  },
});

export const reconcile = apiCommand({
  usage: "system reconcile summaries [options]",
  description: "Recomputes the summaries of all jobs.",
  flags: {},
  async run({ api }) {
    await api.call("PUT /v1/system/reconcile/summaries");
    return 0;
  },
});
