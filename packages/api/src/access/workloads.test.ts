// Workload identities, and the permissions of tasks and their nodes.

import { type HttpAnswer, type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, RegisterJob, TaskState, WorkloadIdentity } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import type { AllocationView, StateView } from "@steppe/state";
import { planFor } from "@steppe/state/internal";
import { createLocalJWKSet, decodeJwt, generateKeyPair, jwtVerify, SignJWT } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import { hasIdentity } from "./workloads.ts";

const NODE = { ID: "n1", SecretID: "node-secret" };
const CLOUD = WorkloadIdentity.create({
  Name: "cloud",
  Audience: ["cloud.test"],
  TTL: 3600e9,
  Env: true,
  ExtraClaims: ["place", "unknown"],
});

let region: HttpRegion;
let management: string;
/** Allocation IDs by job ID. */
const allocations = new Map<string, string>();

const as = (token: string, method: "GET" | "PUT", url: string, body?: object): Promise<HttpAnswer> =>
  region.call(method, url, body, { "X-Nomad-Token": token });

async function identityOf(job: string, name = "default"): Promise<string> {
  const allocation = region.replica.view.allocations.get(allocations.get(job) ?? "");
  if (allocation === undefined || region.keys === undefined) throw new Error(`no allocation of ${job}, or no keys`);
  return (await region.keys.identities.sign(allocation, "web", name)).JWT;
}

/** Registers a job and places one allocation of it. */
async function place(ID: string, n: number, previous?: string): Promise<void> {
  const job = mockJob({ ID });
  for (const task of job.TaskGroups[0]?.Tasks ?? []) Object.assign(task, { Name: "web", Identities: [CLOUD] });
  const { EvalID } = await region.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: job }) });
  let minted = 100 * n;
  const id = () => `00000000-0000-4000-8000-${String(minted++).padStart(12, "0")}`;
  const plan = planFor({ state: region.replica.state, id }, EvalID, ID, "web", [[0, NODE.ID]]);
  if (previous !== undefined) for (const it of plan.Placements) it.PreviousAllocations = { 0: previous };
  await region.run({ $case: "ApplyPlan", value: plan });
  const placed = [...region.replica.view.allocations.byId.values()].find(({ JobID }) => JobID === ID);
  allocations.set(ID, placed?.ID ?? "");
}

beforeAll(async () => {
  region = await openHttpRegion({ acl: true, keyring: true });
  management = (await region.call("PUT", "/v1/acl/bootstrap")).json.SecretID;
  await region.run({ $case: "RegisterNode", value: { Node: mockNode(NODE) } });
  for (const [n, job] of ["shop", "bank", "*"].entries()) await place(job, n + 1);
  for (const path of ["nomad/jobs/shop", "nomad/jobs/shop/web/web", "nomad/jobs/bank", "other"]) {
    await as(management, "PUT", `/v1/var/${path}`, { Items: { path } });
  }
  await eventually(() => expect(region.replica.view.rootKeys.active).toBeDefined());
});
afterAll(() => region.close());

const statusOf = async (token: string, path: string) => (await as(token, "GET", path)).status;

test("an identity has Nomad's claims, and can be verified with the public keys", async () => {
  const { json } = await region.call("GET", "/.well-known/jwks.json");
  const wanted = { audience: "cloud.test", issuer: "https://steppe.test" };
  const { payload } = await jwtVerify(await identityOf("shop", "cloud"), createLocalJWKSet(json), wanted);
  expect(payload).toMatchObject({
    sub: "global:default:shop:web:web:cloud",
    nomad_namespace: "default",
    nomad_job_id: "shop",
    nomad_task: "web",
    nomad_allocation_id: allocations.get("shop"),
  });
  expect((payload.exp ?? 0) - (payload.iat ?? 0)).toBe(3600);
  await expect(identityOf("shop", "none")).rejects.toThrow("identity not found");
});

test("an identity has its namespace's required claims, and the optional claims that it requests", async () => {
  const claimsOf = async (name: string) => decodeJwt(await identityOf("shop", name)).extra_claims;
  expect(await claimsOf("cloud")).toBeUndefined();
  const namespace = {
    Name: "default",
    RequiredExtraClaims: { team: `of \${job.id} \${job.meta.absent}` },
    OptionalExtraClaims: { place: `\${node.id}/\${task.name}`, unasked: "x" },
  };
  await as(management, "PUT", "/v1/namespace", namespace);
  const team = `of shop \${job.meta.absent}`;
  expect(await claimsOf("default")).toEqual({ team });
  expect(await claimsOf("cloud")).toEqual({ team, place: "n1/web" });
});

test.each([
  ["its identity", () => identityOf("shop")],
  ["its node's secret", async () => `alloc:${allocations.get("shop")}/web:${NODE.SecretID}`],
])("a task that uses %s can read only services and its job's variables", async (_, tokenOf) => {
  const token = await tokenOf();
  expect(await statusOf(token, "/v1/var/nomad/jobs/shop")).toBe(200);
  expect(await statusOf(token, "/v1/var/nomad/jobs/shop/web/web")).toBe(200);
  expect(await statusOf(token, "/v1/services")).toBe(200);
  for (const path of ["/v1/var/nomad/jobs/bank", "/v1/var/other", "/v1/jobs", "/v1/nodes"]) {
    expect([path, await statusOf(token, path)]).toEqual([path, 403]);
  }
  const listed = await as(token, "GET", "/v1/vars");
  expect(listed.json.map(({ Path }: { Path: string }) => Path)).toEqual(["nomad/jobs/shop", "nomad/jobs/shop/web/web"]);
  expect(await as(token, "PUT", "/v1/var/nomad/jobs/shop", { Items: { a: "b" } })).toMatchObject({ status: 403 });
});

test("a node, but not its task, can read the replaced allocation, and no unrelated allocation", async () => {
  await place("next", 4, allocations.get("*"));
  const ofNode = `alloc:${allocations.get("next")}:${NODE.SecretID}`;
  expect(await statusOf(ofNode, `/v1/allocation/${allocations.get("*")}`)).toBe(200);
  expect(await statusOf(ofNode, `/v1/allocation/${allocations.get("shop")}`)).toBe(404);
  expect(await statusOf(await identityOf("next"), `/v1/allocation/${allocations.get("*")}`)).toBe(404);
});

test("a policy attached to a job applies only to that job's tasks", async () => {
  const JobACL = { Namespace: "default", JobID: "shop" };
  const policy = { Name: "shop", Rules: 'namespace "default" { capabilities = ["list-jobs"] }', JobACL };
  await as(management, "PUT", "/v1/acl/policy/shop", policy);
  expect(await statusOf(await identityOf("shop"), "/v1/jobs")).toBe(200);
  expect(await statusOf(await identityOf("bank"), "/v1/jobs")).toBe(403);
});

test("a job named * cannot read the variables of other jobs", async () => {
  expect(await statusOf(await identityOf("*"), "/v1/var/nomad/jobs/shop")).toBe(403);
});

test("forged credentials and the identity of a finished allocation are denied", async () => {
  const { privateKey } = await generateKeyPair("RS256");
  const kid = region.replica.view.rootKeys.active?.KeyID ?? "";
  const claims = { nomad_allocation_id: allocations.get("shop"), nomad_task: "web" };
  const forged = await new SignJWT(claims).setProtectedHeader({ alg: "RS256", kid }).sign(privateKey);
  const bank = await identityOf("bank");
  expect(await statusOf(bank, "/v1/vars")).toBe(200);
  const ended = AllocationUpdate.create({ ID: allocations.get("bank") ?? "", ClientStatus: "complete" });
  await region.run({ $case: "UpdateAllocations", value: { Updates: [ended] } });
  const others = [`alloc:${allocations.get("shop")}:another`, `alloc:none:${NODE.SecretID}`, "eyJ.x.y"];
  for (const token of [forged, bank, ...others]) expect(await statusOf(token, "/v1/vars")).toBe(403);
});

test("a live task of a failed allocation keeps its identity for up to a day, while its node is ready", async () => {
  await place("late", 9);
  const [ID = "", { view }] = [allocations.get("late"), region.replica];
  const TaskStates = { web: TaskState.create({ State: "running" }) };
  const failed = AllocationUpdate.create({ ID, ClientStatus: "failed", TaskStates });
  await region.run({ $case: "UpdateAllocations", value: { Updates: [failed] } });
  const tokens = [await identityOf("late"), `alloc:${ID}/web:${NODE.SecretID}`, `alloc:${ID}/other:${NODE.SecretID}`];
  expect(await Promise.all(tokens.map((it) => statusOf(it, "/v1/vars")))).toEqual([200, 200, 403]);

  const allocation = view.allocations.get(ID) as AllocationView;
  const holdsAfter = (hours: number, Status: string) => {
    const later = { time: allocation.ModifyTime + hours * 3600e9, nodes: { get: () => ({ Status }) } };
    return hasIdentity(later as unknown as StateView, allocation, "web");
  };
  expect([holdsAfter(23, "ready"), holdsAfter(25, "ready"), holdsAfter(0, "down")]).toEqual([true, false, false]);
});
