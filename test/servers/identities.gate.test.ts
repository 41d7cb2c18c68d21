// The region's keys on real servers, NATS and a node: every server decrypts and verifies another server's data.
import { Cluster, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { createLocalJWKSet, jwtVerify } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";

let cluster: Cluster;
let us: Region;

beforeAll(async () => {
  cluster = await Cluster.start({ regions: ["us"], servers: 2, clients: 1 });
  us = cluster.region("us");
});

afterAll(async () => cluster?.close());

test("a variable that one server encrypted is readable through the other (2 servers)", async () => {
  const [a, b] = us.servers.map(({ http }) => http);
  await eventually("the region has keys", async () => {
    expect((await call("GET", `${a}/v1/operator/keyring/keys`)).body).toHaveLength(1);
  });
  await call("PUT", `${a}/v1/var/app`, { Items: { word: "shared" } });
  for (const http of [a, b]) {
    expect(await call("GET", `${http}/v1/var/app`)).toMatchObject({ status: 200, body: { Items: { word: "shared" } } });
  }
});

test("a task gets its identities before it starts (1 node)", async () => {
  const Task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: "sh", args: ["-c", "echo $NOMAD_TOKEN; cat $NOMAD_SECRETS_DIR/nomad_cloud.jwt"] },
    Identity: { Name: "default", Env: true },
    Identities: [{ Name: "cloud", Audience: ["cloud.test"], File: true, TTL: 3600e9 }],
    Resources: { CPU: 50, MemoryMB: 32 },
  };
  const Job = { ID: "who", Name: "who", Type: "batch", Datacenters: ["*"], TaskGroups: [{ Name: "g", Tasks: [Task] }] };
  expect(await call("PUT", `${us.http}/v1/jobs`, { Job })).toMatchObject({ status: 200 });
  const isDone = ([first]: Json[]) => first?.ClientStatus === "complete";
  const { body } = await watchUntil(`${us.http}/v1/job/who/allocations`, isDone);
  const logs = `${us.http}/v1/client/fs/logs/${body[0].ID}?task=main&type=stdout&plain=true&origin=start`;
  await eventually("the output is there", async () => {
    const [own = "", cloud = ""] = (await call("GET", logs)).text.trim().split("\n");
    const keys = createLocalJWKSet((await call("GET", `${us.http}/.well-known/jwks.json`)).body);
    const { payload } = await jwtVerify(cloud, keys, { audience: "cloud.test" });
    expect(payload).toMatchObject({ sub: "us:default:who:g:main:cloud", nomad_allocation_id: body[0].ID });
    expect((await jwtVerify(own, keys, { audience: "nomadproject.io" })).payload.exp).toBeUndefined();
  });
});

test("a task can call the API through its socket only with its identity (1 node)", async () => {
  // The whole path may be too long for a socket's address.
  const script = `const address = process.env.NOMAD_UNIX_ADDR.slice("unix://".length);
  process.chdir(path.dirname(address));
  const ask = (headers) => new Promise((done) => {
    const socketPath = path.basename(address);
    require("http").get({ socketPath, path: "/v1/job/asks", headers }, (reply) => done(reply.resume().statusCode));
  });
  const tokens = ["", "eyJ.e30.x", process.env.NOMAD_TOKEN];
  Promise.all(tokens.map((it) => ask({ "X-Nomad-Token": it }))).then((told) => console.log(told.join(" ")));`;
  const Task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: process.execPath, args: ["-e", script] },
    Identity: { Name: "default", Env: true },
    Resources: { CPU: 50, MemoryMB: 64 },
  };
  const Job = { ID: "asks", Name: "asks", Type: "batch", TaskGroups: [{ Name: "g", Tasks: [Task] }] };
  expect(await call("PUT", `${us.http}/v1/jobs`, { Job })).toMatchObject({ status: 200 });
  const isDone = ([first]: Json[]) => first?.ClientStatus === "complete";
  const { body } = await watchUntil(`${us.http}/v1/job/asks/allocations`, isDone);
  const logs = `${us.http}/v1/client/fs/logs/${body[0].ID}?task=main&type=stdout&plain=true&origin=start`;
  await eventually("the output is there", async () => {
    expect((await call("GET", logs)).text).toBe("401 403 200\n");
  });
});
