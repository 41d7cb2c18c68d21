import { apiCommand } from "../api/connection.ts";

export const gc = apiCommand({
  usage: "system gc [options]",
  description: "Takes away jobs, allocations, evaluations and nodes that have ended, without waiting for their time.",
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
