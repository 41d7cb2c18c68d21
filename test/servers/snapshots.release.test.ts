// An operator's rebuilds of the log, and restores through another region or into a new one. Catches: an index that
// goes back, and a secret that a new region cannot read.
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { storeOf } from "../support/acknowledged.ts";
import { call, type Json } from "../support/api.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectJobs, register, steppe } from "./snapshots.ts";

test("an operator can rebuild the log from the only surviving server (3 servers, 1 NATS node)", async () => {
  const config = () => ({ server: { bootstrap_expect: 3 } });
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, clients: 0, config });
  const region = cluster.region("us");
  const [a, b, c] = region.servers as [ClusterProcess, ClusterProcess, ClusterProcess];
  const [nats] = region.nats as [ClusterProcess];
  const last = await register(a, "kept");
  // All servers have the job before two of them are killed for good.
  for (const server of region.servers) await expectJobs(server, ["kept"]);
  await Promise.all([b.kill(), c.kill(), nats.kill()]);
  await rm(storeOf(cluster, nats), { recursive: true });
  await nats.start();

  const dataDir = join(cluster.folder, a.id, "data");
  await eventually("its status tells why", async () => {
    expect(await steppe("operator", "log", "status", "-data-dir", dataDir)).toContain("1 of 3 servers");
  });
  await steppe("operator", "log", "rebuild", "-data-dir", dataDir);
  expect(await expectJobs(a, ["kept"])).toBeGreaterThanOrEqual(last);
  const status = await steppe("operator", "log", "status", "-data-dir", dataDir);
  expect(status).toMatch(/status +following\n/);
  expect(status).toMatch(/log epoch +1\n/);
});

test("a server that cannot reach the log saves a backup only with -stale", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, clients: 0 });
  const { servers, nats } = cluster.region("us");
  const [server] = servers as [ClusterProcess];
  await register(server, "kept");
  await nats[0]?.kill();
  const save = ["operator", "snapshot", "save", "-address", server.http, join(cluster.folder, "us.snapshot")];
  expect(await runSteppe(save)).toMatchObject({ code: 1, output: expect.stringContaining("No cluster leader") });
  expect(await steppe(...save, "-stale")).toContain("saved region us at index");
});

test("an operator can rebuild a log that has no leader since NATS lost the old seal (1 server, 3 NATS nodes)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, natsNodes: 3, clients: 0 });
  const { servers, nats } = cluster.region("us");
  const [server] = servers as [ClusterProcess];
  const metadata = (node: ClusterProcess) => join(storeOf(cluster, node), "jetstream/$SYS/_js_/_meta_");
  const crashNats = async (meanwhile: (node: ClusterProcess) => Promise<void>) => {
    await Promise.all(nats.map((node) => node.kill()));
    await Promise.all(nats.map(meanwhile));
    await Promise.all(nats.map((node) => node.start()));
  };
  await crashNats((node) => cp(metadata(node), join(cluster.folder, node.id, "metadata"), { recursive: true }));
  await eventually("NATS is back", () => register(server, "before"));
  const file = join(cluster.folder, "us.snapshot");
  for (const verb of ["save", "restore"]) await steppe("operator", "snapshot", verb, "-address", server.http, file);
  await eventually("the restored log is followed", () => register(server, "kept"));
  await server.kill();
  await crashNats(async (node) => {
    await rm(metadata(node), { recursive: true });
    await cp(join(cluster.folder, node.id, "metadata"), metadata(node), { recursive: true });
  });

  const started = server.start();
  const output = await steppe("operator", "log", "rebuild", "-data-dir", join(cluster.folder, server.id, "data"));
  expect(output).toMatch(/has no leader.*rebuilt the region's log/s);
  await started;
  await expectJobs(server, ["before", "kept"]);
});

test("a snapshot is saved and restored through a server of another region (2 regions)", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu"],
    servers: 1,
    clients: 0,
    config: () => NO_READ_REPLICAS,
  });
  const [near, far] = [cluster.process("us/server-1"), cluster.process("eu/server-1")];
  const file = join(cluster.folder, "eu.snapshot");
  const untilReachable = () =>
    eventually("the other region is reachable", async () => {
      expect((await call("GET", `${near.http}/v1/jobs?region=eu`)).status).toBe(200);
    });
  await untilReachable();
  await register(far, "kept");
  const about = await steppe("operator", "snapshot", "save", "-address", near.http, "-region", "eu", file);
  expect(about).toContain("saved region eu at index");
  const last = await register(far, "dropped");
  const refused = steppe("operator", "snapshot", "restore", "-address", near.http, file);
  await expect(refused).rejects.toThrow("the snapshot belongs to region eu, not us");
  expect(await steppe("operator", "snapshot", "restore", "-address", near.http, "-region", "eu", file)).toContain(
    "the region continues at index",
  );
  expect(await expectJobs(far, ["kept"])).toBeGreaterThan(last);
  // The restore has closed the connections to the server.
  await untilReachable();
  // A save right after the restore returns the file that the restore created, which must name its region too.
  const again = await steppe("operator", "snapshot", "save", "-address", near.http, "-region", "eu", `${file}2`);
  expect(again).toContain("saved region eu at index");
});

test("a snapshot and the keyring directory restore a region into an empty one of the same name", async () => {
  const config = () => ({ acl: { enabled: true } });
  const options = { regions: ["us"], servers: 1, clients: 0, natsNodes: 0, config } as const;
  const secrets = ["0a3e6f1d-4f0e-4d59-9c5b-1f3a7e110c5b", "5b9d59aa-0c5b-4f3a-8e11-0a3e6f1d4f0e"] as const;
  const as = (token: string) => ({ headers: { "X-Nomad-Token": token } });
  const bootstrapped = async (cluster: Cluster, BootstrapSecret: string): Promise<ClusterProcess> => {
    const server = cluster.process("us/server-1");
    const made = await call("PUT", `${server.http}/v1/acl/bootstrap`, { BootstrapSecret });
    expect(made.status, made.text).toBe(200);
    return server;
  };
  const keyringOf = (cluster: Cluster) => join(cluster.folder, "us/server-1/data/server/keyring");

  await using old = await Cluster.start(options);
  const before = await bootstrapped(old, secrets[0]);
  const write = async (path: string, body: object): Promise<Json> => {
    const written = await call("PUT", `${before.http}/v1/${path}`, body, as(secrets[0]));
    expect(written.status, written.text).toBe(200);
    return written.body;
  };
  await eventually("the region has keys", async () => {
    expect((await call("GET", `${before.http}/.well-known/jwks.json`)).body.keys).toHaveLength(1);
  });
  await write("var/app", { Items: { word: "hidden" } });
  const Rules = 'namespace "default" { variables { path "*" { capabilities = ["read"] } } }';
  await write("acl/policy/readers", { Name: "readers", Rules });
  await write("acl/role", { Name: "readers", Policies: [{ Name: "readers" }] });
  const { SecretID } = await write("acl/token", { Type: "client", Roles: [{ Name: "readers" }] });
  const JWKSURL = "http://127.0.0.1:1/jwks";
  const method = { Name: "ci", Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config: { JWKSURL } };
  await write("acl/auth-method", method);
  await write("acl/binding-rule", { AuthMethod: "ci", BindType: "role", BindName: "readers" });
  const paths = ["var/app", "operator/keyring/keys", "acl/policies", "acl/roles", "acl/tokens", "acl/auth-method/ci"];
  const all = async ({ http }: ClusterProcess): Promise<Json[]> => {
    const answers = [...paths, "acl/binding-rules"].map((path) =>
      call("GET", `${http}/v1/${path}`, undefined, as(secrets[0])),
    );
    return (await Promise.all(answers)).map(({ body }) => body);
  };
  const expected = await all(before);
  expect(expected[0].Items).toEqual({ word: "hidden" });
  const file = join(old.folder, "us.snapshot");
  await steppe("operator", "snapshot", "save", "-address", before.http, "-token", secrets[0], file);
  await before.stop();

  await using fresh = await Cluster.start(options);
  const after = await bootstrapped(fresh, secrets[1]);
  await after.stop();
  await cp(keyringOf(old), keyringOf(fresh), { recursive: true });
  await after.start();
  await steppe("operator", "snapshot", "restore", "-address", after.http, "-token", secrets[1], file);
  await eventually("it has what the old one had", async () => expect(await all(after)).toEqual(expected));
  expect(await call("GET", `${after.http}/v1/var/app`, undefined, as(SecretID))).toMatchObject({ status: 200 });
  expect(await call("GET", `${after.http}/v1/var/app`, undefined, as(secrets[1]))).toMatchObject({ status: 403 });
});
