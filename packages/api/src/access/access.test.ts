// Access control over the HTTP API of one region.

import { openGuardedRegion } from "@steppe/agent/internal";
import { toJson } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

const { region, management, as, put, tokenFor } = await openGuardedRegion();

afterAll(() => region.close());

const jobOf = (ID: string, Namespace = "default") => JSON.parse(toJson("Job", mockJob({ ID, Name: ID, Namespace })));

async function register(id: string, namespace: string): Promise<void> {
  await put(`/v1/namespace/${namespace}`, { Name: namespace });
  await put("/v1/jobs", { Job: jobOf(id, namespace) });
}

test("a second bootstrap is rejected, whatever token it carries", async () => {
  const again = await as("11111111-2222-3333-4444-555555555555", "PUT", "/v1/acl/bootstrap");
  expect(again).toMatchObject({
    status: 400,
    text: expect.stringMatching(/^ACL bootstrap already done \(reset index: \d+\)$/),
  });
});

test("a request with no token or an unknown token is denied", async () => {
  expect(await region.call("GET", "/v1/jobs")).toMatchObject({
    status: 403,
    text: expect.stringMatching(/Permission denied$/),
  });
  expect(await as("11111111-2222-3333-4444-555555555555", "GET", "/v1/jobs")).toMatchObject({ status: 403 });
  expect(await region.call("GET", "/v1/status/leader")).toMatchObject({ status: 200 });
});

test("the agent's own endpoints also require permissions", async () => {
  const token = await tokenFor("agent-reader", 'agent { policy = "read" }');
  expect(await region.call("GET", "/v1/agent/self")).toMatchObject({ status: 403 });
  expect(await as(token, "GET", "/v1/agent/self")).toMatchObject({ status: 200 });
  expect(await as(token, "GET", "/v1/agent/host")).toMatchObject({ status: 200 });
  expect(await as(token, "GET", "/v1/agent/pprof/heap")).toMatchObject({ status: 403 });
  expect(await as(token, "PUT", "/v1/agent/reload")).toMatchObject({ status: 403 });
  expect(await region.call("PUT", "/v1/jobs/parse", { JobHCL: 'job "a" {}' })).toMatchObject({ status: 403 });
});

test("each ACL list has the index of its own kind, which is 1 before the first write", async () => {
  const indexOf = async (kind: string) =>
    Number((await as(management, "GET", `/v1/acl/${kind}`)).headers["x-nomad-index"]);
  expect(await indexOf("binding-rules")).toBe(1);
  const method = { Name: "indexed", Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config: {} };
  const made = await as(management, "PUT", "/v1/acl/auth-method", method);
  expect([await indexOf("binding-rules"), await indexOf("auth-methods")]).toEqual([1, made.json.ModifyIndex]);
  await as(management, "DELETE", "/v1/acl/auth-method/indexed");
  expect(await indexOf("auth-methods")).toBeGreaterThan(made.json.ModifyIndex);
});

test("the policy named anonymous applies to requests without a token", async () => {
  const Rules = 'node { policy = "read" }';
  await as(management, "PUT", "/v1/acl/policy/anonymous", { Name: "anonymous", Rules });
  expect(await region.call("GET", "/v1/nodes")).toMatchObject({ status: 200 });
  await as(management, "DELETE", "/v1/acl/policy/anonymous");
  expect(await region.call("GET", "/v1/nodes")).toMatchObject({ status: 403 });
});

describe("a token that may read one namespace", () => {
  let token: string;
  beforeAll(async () => {
    await register("seen", "mine");
    await register("hidden", "other");
    token = await tokenFor("reader", 'namespace "mine" { policy = "read" }');
  });

  test("sees only that namespace's jobs, even in a list of all namespaces", async () => {
    const ids = async (url: string) => (await as(token, "GET", url)).json.map(({ ID }: { ID: string }) => ID);
    expect(await ids("/v1/jobs?namespace=*")).toEqual(["seen"]);
    expect(await as(token, "GET", "/v1/jobs?namespace=other")).toMatchObject({ status: 403 });
    expect(await as(token, "GET", "/v1/job/hidden?namespace=other")).toMatchObject({ status: 403 });
  });

  test("cannot find other namespaces by search, by listing them, or by evaluation ID", async () => {
    const search = await as(token, "PUT", "/v1/search", { Prefix: "", Context: "all", Namespace: "*" });
    expect(search.text).not.toContain("hidden");
    const fuzzy = await as(token, "PUT", "/v1/search/fuzzy", { Text: "hidden", Context: "all", Namespace: "*" });
    expect(fuzzy.text).not.toContain("hidden");
    const names = (await as(token, "GET", "/v1/namespaces")).json.map(({ Name }: { Name: string }) => Name);
    expect(names).toEqual(["mine"]);
    const all = (await as(management, "GET", "/v1/evaluations?namespace=*")).json;
    const other = all.find(({ Namespace }: { Namespace: string }) => Namespace === "other");
    expect(await as(token, "GET", `/v1/evaluation/${other.ID}`)).toMatchObject({ status: 404 });
  });

  test("cannot write, and the error names the missing capabilities", async () => {
    const answer = await as(token, "DELETE", "/v1/job/seen?namespace=mine");
    expect(answer).toMatchObject({
      status: 403,
      text: 'missing submit-job or purge-job or deregister-job in namespace "mine": Permission denied',
    });
  });
});

test("a token gets its role's policies, follows a rename, and loses them when the role is deleted", async () => {
  await tokenFor("nodes", 'node { policy = "read" }');
  const role = (await as(management, "PUT", "/v1/acl/role", { Name: "ops", Policies: [{ Name: "nodes" }] })).json;
  const token = await as(management, "PUT", "/v1/acl/token", { Type: "client", Roles: [{ Name: "ops" }] });
  expect(token.json.Roles).toEqual([{ ID: role.ID, Name: "ops" }]);
  expect(await as(token.json.SecretID, "GET", "/v1/nodes")).toMatchObject({ status: 200 });
  await as(management, "PUT", `/v1/acl/role/${role.ID}`, { ...role, Name: "operators" });
  expect((await as(token.json.SecretID, "GET", "/v1/acl/token/self")).json.Roles).toMatchObject([
    { Name: "operators" },
  ]);
  await as(management, "DELETE", `/v1/acl/role/${role.ID}`);
  expect(await as(token.json.SecretID, "GET", "/v1/nodes")).toMatchObject({ status: 403 });
});

test("a one-time token can be exchanged for its creator's token only once", async () => {
  const made = await as(management, "PUT", "/v1/acl/token/onetime");
  const { OneTimeSecretID } = made.json.OneTimeToken;
  const exchanged = await region.call("PUT", "/v1/acl/token/onetime/exchange", { OneTimeSecretID });
  expect(exchanged.json.Token.SecretID).toBe(management);
  expect(await region.call("PUT", "/v1/acl/token/onetime/exchange", { OneTimeSecretID })).toMatchObject({
    status: 403,
  });
});

test("reusing another caller's Idempotency-Key does not return that caller's secret", async () => {
  const ask = (token: string) => as(token, "PUT", "/v1/acl/token/onetime", undefined, { "Idempotency-Key": "login" });
  const first = await ask(management);
  expect((await ask(management)).json).toEqual(first.json);
  expect(await ask(await tokenFor("nothing", ""))).toMatchObject({ status: 422 });
});

test("while registrations are paused, only a management token can register a job", async () => {
  const token = await tokenFor("writer", 'namespace "default" { policy = "write" }');
  await put("/v1/operator/scheduler/configuration", { RejectJobRegistration: true });
  const statusFor = async (it: string) => (await as(it, "PUT", "/v1/jobs", { Job: jobOf("paused") })).status;
  expect([await statusFor(token), await statusFor(management)]).toEqual([403, 200]);
  await put("/v1/operator/scheduler/configuration", { RejectJobRegistration: false });
});

test("a local token cannot register a multiregion job", async () => {
  const token = await tokenFor("writer", 'namespace "default" { policy = "write" }');
  const Job = { ...jobOf("wide"), Multiregion: { Regions: [{ Name: "global" }, { Name: "eu" }] } };
  expect(await as(token, "PUT", "/v1/jobs", { Job })).toMatchObject({
    status: 403,
    text: "a global token is required for other regions: Permission denied",
  });
});

test("a local token cannot hand a singleton over to another region", async () => {
  const token = await tokenFor("mover", 'namespace "default" { policy = "write" }');
  expect(await as(token, "PUT", "/v1/job/wide/handover", { To: "eu" })).toMatchObject({
    status: 403,
    text: "a global token is required for other regions: Permission denied",
  });
  const global = await as(management, "PUT", "/v1/acl/token", { Type: "client", Policies: ["mover"], Global: true });
  expect(await as(global.json.SecretID, "PUT", "/v1/job/wide/handover", { To: "eu" })).toMatchObject({ status: 404 });
});

test("a write-only token cannot read a variable's items through a conflict or a lock", async () => {
  await put("/v1/var/db", { Items: { password: "swordfish" } });
  const token = await tokenFor("blind", 'namespace "default" { variables { path "db" { capabilities = ["write"] } } }');
  const conflict = await as(token, "PUT", "/v1/var/db?cas=1", { Items: { a: "b" } });
  const locked = await as(token, "PUT", "/v1/var/db?lock-acquire", { Lock: { TTL: "1m" } });
  expect([conflict.status, locked.status]).toEqual([409, 200]);
  expect(conflict.text + locked.text).not.toContain("swordfish");
  expect((await as(management, "GET", "/v1/var/db")).json).toMatchObject({
    Items: { password: "swordfish" },
    Lock: { ID: locked.json.Lock.ID },
  });
});

test("a deleted token is refused at once", async () => {
  const token = await tokenFor("short", 'node { policy = "read" }');
  const { AccessorID } = (await as(token, "GET", "/v1/acl/token/self")).json;
  expect(await as(management, "DELETE", `/v1/acl/token/${AccessorID}`)).toMatchObject({ status: 200 });
  expect(await as(token, "GET", "/v1/nodes")).toMatchObject({ status: 403 });
});

test.each([
  ["/v1/acl/token", { Type: "client" }, "client token missing policies or roles"],
  [
    "/v1/acl/token",
    { Type: "management", Policies: ["a"] },
    "management token cannot be associated with policies or roles",
  ],
  ["/v1/acl/token", { Type: "x", Policies: ["a"] }, "token type must be client or management"],
  [
    "/v1/acl/token",
    { Type: "management", ExpirationTTL: "1s" },
    "expiration time cannot be less than 1m0s in the future (was 1s)",
  ],
  ["/v1/acl/token", { Type: "client", Roles: [{ Name: "none" }] }, "cannot find role none"],
  ["/v1/acl/role", { Name: "a" }, "at least one policy should be specified"],
  ["/v1/acl/role", { Name: "a", Policies: [{ Name: "none" }] }, "cannot find policy none"],
  ["/v1/acl/policy/a", { Name: "b" }, "ACL policy name does not match request path"],
  ["/v1/acl/policy/a", { Name: "a", Rules: "x {}" }, "failed to parse rules: Invalid policy: x {}"],
  ["/v1/acl/binding-rule", { AuthMethod: "none", BindType: "management" }, "ACL auth method none not found"],
])("%s rejects %j with Nomad's message", async (url, body, text) => {
  expect(await as(management, "PUT", url, body)).toMatchObject({ status: 400, text: expect.stringContaining(text) });
});
