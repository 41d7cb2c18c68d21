// Writes jobs, variables and tokens through the API, and checks that they read back.
import { ok, partialDeepStrictEqual } from "node:assert/strict";
import { eventually } from "@steppe/runtime/internal";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

export const MANAGEMENT = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";
export const AS_MANAGEMENT = { "X-Nomad-Token": MANAGEMENT };

/** The fields that the response must contain, by API path. */
export type Written = Record<string, unknown>;

/** Rejects unless the status is 200. */
export async function api(http: string, path: string, put?: unknown): Promise<Json> {
  const answer = await call(put === undefined ? "GET" : "PUT", `${http}/v1/${path}`, put, { headers: AS_MANAGEMENT });
  if (answer.status !== 200) throw new Error(`${path}: ${answer.status} ${answer.text}`);
  return answer.body;
}

export async function bootstrap(http: string): Promise<void> {
  await eventually("the bootstrap", () => api(http, "acl/bootstrap", { BootstrapSecret: MANAGEMENT }));
}

export async function untilKeys(http: string): Promise<void> {
  await eventually("a root key", async () => ok((await api(http, "operator/keyring/keys")).length > 0));
}

/** A job and a variable of that name; with `acl`, also a policy and a token. */
export async function write(http: string, name: string, acl: boolean): Promise<Written> {
  const [Meta, Items] = [{ kept: name }, { user: name, password: `secret of ${name}` }];
  await eventually("a write", () => api(http, "jobs", { Job: mockTaskJob(name, { job: { Meta } }) }));
  await api(http, `var/${name}`, { Items });
  const written = { [`job/${name}`]: { Meta, Version: 0 }, [`var/${name}`]: { Items } };
  if (!acl) return written;
  const policy = { Name: name, Rules: 'namespace "default" { policy = "read" }' };
  await api(http, `acl/policy/${name}`, policy);
  const { AccessorID, SecretID, Policies } = await api(http, "acl/token", { Type: "client", Policies: [name] });
  return { ...written, [`acl/policy/${name}`]: policy, [`acl/token/${AccessorID}`]: { SecretID, Policies } };
}

/** A dynamic host volume, on the region's only node. */
export async function createVolume(http: string, Name: string): Promise<Written> {
  const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
  const asked = { Name, PluginID: "mkdir", RequestedCapabilities };
  const { Volume } = await api(http, "volume/host/create", { Volume: asked });
  return { [`volume/host/${Volume.ID}`]: { ...asked, State: "ready" } };
}

/** Retries each read until it succeeds; a response with the wrong content fails at once. */
export async function readBack(http: string, written: Written): Promise<void> {
  for (const [path, expected] of Object.entries(written)) {
    partialDeepStrictEqual(await eventually(path, () => api(http, path)), expected);
  }
}

/** Also makes the server store a snapshot, and the leader upload it. */
export async function saveSnapshot(http: string): Promise<Buffer<ArrayBuffer>> {
  const answer = await fetch(`${http}/v1/operator/snapshot?stale`, { headers: AS_MANAGEMENT });
  ok(answer.ok, `saving a snapshot answered ${answer.status}`);
  return Buffer.from(await answer.arrayBuffer());
}

export async function untilRunning(http: string, job: string): Promise<Json> {
  return await eventually(`${job} runs`, async () => {
    const [allocation] = await api(http, `job/${job}/allocations`);
    ok(allocation?.ClientStatus === "running");
    return allocation;
  });
}
