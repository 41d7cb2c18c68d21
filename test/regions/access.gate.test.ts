// Access control in two regions: ACL objects that are written in the authoritative region apply in the other.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call } from "../support/api.ts";

/** The secret of the first management token, which the servers also use as their replication token. */
const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

let cluster: Cluster;
let us: Region;
let eu: Region;

const http = (region: Region) => region.servers[0]?.http ?? "";
const as = (token: string) => ({ headers: { "X-Nomad-Token": token } });

beforeAll(async () => {
  const acl = { enabled: true, replication_token: SECRET };
  const config = () => ({ acl, server: { authoritative_region: "us" } });
  cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 0, config });
  [us, eu] = ["us", "eu"].map((name) => cluster.region(name)) as [Region, Region];
  await call("PUT", `${http(us)}/v1/acl/bootstrap`, { BootstrapSecret: SECRET });
  await eventually("eu knows the management token", async () => {
    expect(await call("GET", `${http(eu)}/v1/nodes`, undefined, as(SECRET))).toMatchObject({ status: 200 });
  });
});

afterAll(async () => cluster?.close());

const manage = (region: Region, method: string, path: string, body?: object) =>
  call(method, `${http(region)}${path}`, body, as(SECRET));

test("a local token cannot read another region, even from its read replica", async () => {
  const local = (await manage(eu, "PUT", "/v1/acl/token", { Type: "management" })).body.SecretID;
  const path = "/v1/nodes?region=us&max_stale=5s";
  await eventually("eu has a copy of us", async () => {
    expect((await manage(eu, "GET", path)).headers["steppe-copied-regions"]).toBe("us");
  });
  expect(await call("GET", `${http(eu)}${path}`, undefined, as(local))).toMatchObject({ status: 403 });
});

test.each(["/v1/namespace/web", "/v1/node/pool/web"])("%s is written and deleted for all regions", async (path) => {
  const everywhere = (expected: object) =>
    eventually("both regions agree", async () => {
      for (const region of [us, eu]) expect(await manage(region, "GET", path)).toMatchObject(expected);
    });
  await manage(eu, "PUT", path, { Name: "web", Description: "first" });
  await everywhere({ body: { Description: "first" } });
  await manage(us, "PUT", `${path}?region=eu`, { Name: "web", Description: "second" });
  await everywhere({ body: { Description: "second" } });
  await manage(eu, "DELETE", path);
  await everywhere({ status: 404 });
});

test("a region that acknowledges an ACL write or a deletion already follows it", async () => {
  const read = async (secret: string) => (await call("GET", `${http(eu)}/v1/nodes`, undefined, as(secret))).status;
  for (const Name of ["a", "b", "c", "d"]) {
    const { body: token } = await manage(eu, "PUT", "/v1/acl/token", {
      Type: "client",
      Global: true,
      Policies: [Name],
    });
    expect(await call("GET", `${http(eu)}/v1/acl/token/self`, undefined, as(token.SecretID))).toMatchObject({
      status: 200,
    });
    await manage(eu, "PUT", `/v1/acl/policy/${Name}`, { Name, Rules: 'node { policy = "read" }' });
    expect(await read(token.SecretID)).toBe(200);
    await manage(eu, "DELETE", `/v1/acl/token/${token.AccessorID}`);
    expect(await read(token.SecretID)).toBe(403);
  }
});

test("the reset index in a file in the data directory allows one more bootstrap", async () => {
  const bootstrap = () => call("PUT", `${http(us)}/v1/acl/bootstrap`);
  const [index] = /\d+/.exec((await bootstrap()).text) ?? [];
  const { DataDir } = (await manage(us, "GET", "/v1/agent/self")).body.config;
  await writeFile(join(DataDir, "server", "acl-bootstrap-reset"), `${index}\n`);
  expect(await bootstrap()).toMatchObject({ status: 200, body: { Type: "management" } });
  expect(await bootstrap()).toMatchObject({ status: 400 });
});

test("a global token is valid in every region until it is deleted, also during a partition", async () => {
  // Written through eu, which forwards the write to us.
  const policy = { Name: "nodes", Rules: 'node { policy = "read" }' };
  const sent = await call("PUT", `${http(eu)}/v1/acl/policy/nodes`, policy, as(SECRET));
  expect(sent).toMatchObject({ status: 200 });
  const token = { Type: "client", Global: true, Policies: ["nodes"] };
  const made = await call("PUT", `${http(us)}/v1/acl/token`, token, as(SECRET));
  const { SecretID: secret, AccessorID: accessor } = made.body;

  await eventually("eu takes the token", async () => {
    expect(await call("GET", `${http(eu)}/v1/nodes`, undefined, as(secret))).toMatchObject({ status: 200 });
  });
  expect(await call("GET", `${http(us)}/v1/nodes?region=eu`, undefined, as(secret))).toMatchObject({ status: 200 });
  expect(await call("GET", `${http(us)}/v1/jobs?region=eu`, undefined, as(secret))).toMatchObject({ status: 403 });

  await eventually("eu has a copy of us", async () => {
    const young = await call("GET", `${http(eu)}/v1/nodes?region=us&max_stale=5s`, undefined, as(secret));
    expect(young.headers["steppe-copied-regions"]).toBe("us");
  });
  cluster.cut("us");
  expect(await call("GET", `${http(eu)}/v1/nodes`, undefined, as(secret))).toMatchObject({ status: 200 });
  // Reads from the read replica are authorized by eu's replicated ACL objects.
  expect(await call("GET", `${http(eu)}/v1/nodes?region=us&stale`, undefined, as(secret))).toMatchObject({
    status: 200,
  });
  expect(await call("GET", `${http(eu)}/v1/jobs?region=us&stale`, undefined, as(secret))).toMatchObject({
    status: 403,
  });
  const refused = await call("PUT", `${http(eu)}/v1/acl/policy/nodes`, policy, as(SECRET));
  expect(refused.status).toBeGreaterThanOrEqual(500);
  cluster.heal();

  await eventually("eu writes to us and copies from it again", async () => {
    await manage(eu, "PUT", "/v1/acl/policy/healed", { Name: "healed" });
    expect(await manage(eu, "GET", "/v1/acl/policy/healed")).toMatchObject({ status: 200 });
  });
  expect(await manage(eu, "DELETE", `/v1/acl/token/${accessor}`)).toMatchObject({ status: 200 });
  expect(await call("GET", `${http(eu)}/v1/nodes`, undefined, as(secret))).toMatchObject({ status: 403 });
});
