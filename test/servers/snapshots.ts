// Helpers for tests of an operator's snapshots.
import type { ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { runSteppe } from "../support/steppe.ts";

export const steppe = async (...args: string[]): Promise<string> => {
  const { code, output } = await runSteppe(args);
  if (code !== 0) throw new Error(output);
  return output;
};

export async function register(server: ClusterProcess, id: string): Promise<number> {
  const { status, body } = await call("PUT", `${server.http}/v1/job/${id}`, { Job: mockTaskJob(id) });
  expect(status, String(body)).toBe(200);
  return body.JobModifyIndex;
}

export async function expectJobs(server: ClusterProcess, ids: readonly string[]): Promise<number> {
  return await eventually(`${server.name} has ${ids.join(" and ")}`, async () => {
    const jobs = await call<Json[]>("GET", `${server.http}/v1/jobs?consistent`);
    if (jobs.status !== 200) throw new Error(`${jobs.status} ${String(jobs.body)}`);
    expect(jobs.body.map(({ ID }) => ID).sort()).toEqual([...ids].sort());
    return jobs.index;
  });
}
