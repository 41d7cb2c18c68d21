// The server under test: a Steppe dev agent, or the server at STEPPE_CONFORMANCE_ADDR.

import { eventually } from "@steppe/runtime/internal";
import { call, type Json, watchUntil } from "../support/api.ts";
import { startAgent } from "../support/steppe.ts";

export interface Subject {
  /** `http://host:port`. */
  readonly address: string;
  /** True for the server at STEPPE_CONFORMANCE_ADDR. */
  readonly isNomad: boolean;
  /** Filled into rows: `$region`, `$node`, `$name`. */
  readonly variables: Readonly<Record<string, string>>;
  /** Stops every job whose ID has the prefix, and the dev agent if one was started. */
  close(jobPrefix: string): Promise<void>;
}

export async function openSubject(): Promise<Subject> {
  const nomad = process.env.STEPPE_CONFORMANCE_ADDR;
  if (nomad !== undefined && nomad !== "") {
    const address = nomad.replace(/\/$/, "");
    return {
      address,
      isNomad: true,
      variables: await variablesOf(address),
      close: (prefix) => endJobs(address, prefix),
    };
  }
  const { process: agent, http: address } = await startAgent("-dev");
  return {
    address,
    isNomad: false,
    variables: await variablesOf(address),
    async close(prefix) {
      await endJobs(address, prefix);
      await agent.stop();
    },
  };
}

/** A fresh agent has no node for a moment. */
function variablesOf(address: string): Promise<Record<string, string>> {
  return eventually("the agent has a ready node", async () => {
    const { body: self } = await call("GET", `${address}/v1/agent/self`);
    const { body: nodes } = await call<Json[]>("GET", `${address}/v1/nodes`);
    const node = nodes.find((it) => it.Status === "ready");
    if (node === undefined) throw new Error("no node is ready");
    return { region: self.config.Region, name: self.member.Name, node: node.ID };
  });
}

/** An agent that is stopped leaves its tasks running, so they are ended first. */
async function endJobs(address: string, prefix: string): Promise<void> {
  const { body: jobs } = await call<Json[]>("GET", `${address}/v1/jobs?namespace=*&prefix=${prefix}`);
  for (const { ID, Namespace } of jobs) {
    await call("DELETE", `${address}/v1/job/${encodeURIComponent(ID)}?namespace=${Namespace ?? "default"}`);
  }
  const over = (list: Json[]) =>
    list.every((it) => !it.JobID.startsWith(prefix) || !["running", "pending"].includes(it.ClientStatus));
  await watchUntil<Json[]>(`${address}/v1/allocations?namespace=*`, over);
}
