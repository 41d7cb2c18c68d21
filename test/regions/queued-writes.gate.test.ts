// Each write that is queued for an unreachable region takes effect once, despite crashes and lost responses.
import { Cluster, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";

/** The secret of the first management token, which the servers also use as their replication token. */
const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

let cluster: Cluster;
let us: Region;
let eu: Region;

const http = (region: Region) => region.servers[0]?.http ?? "";
const as = (token: string) => ({ headers: { "X-Nomad-Token": token } });
const tokenFor = async (name: string, policy: string) => {
  const Rules = `namespace "default" { policy = "${policy}" }`;
  await call("PUT", `${http(us)}/v1/acl/policy/${name}`, { Name: name, Rules }, as(SECRET));
  const token = { Type: "client", Global: true, Policies: [name] };
  const made = await call("PUT", `${http(us)}/v1/acl/token`, token, as(SECRET));
  return made.body.SecretID as string;
};
const until = (id: string, status: string) =>
  watchUntil(`${http(us)}/v1/queued-write/${id}`, ({ Status }: Json) => Status === status, as(SECRET));
const remove = (id: string) => call("DELETE", `${http(us)}/v1/queued-write/${id}`, undefined, as(SECRET));

beforeAll(async () => {
  const acl = { enabled: true, replication_token: SECRET };
  const config = () => ({ ...NO_READ_REPLICAS, acl, server: { authoritative_region: "us" } });
  cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, clients: 0, config });
  [us, eu] = ["us", "eu"].map((name) => cluster.region(name)) as [Region, Region];
  await call("PUT", `${http(us)}/v1/acl/bootstrap`, { BootstrapSecret: SECRET });
});

afterAll(async () => cluster?.close());

test("writes queued for a partitioned region take effect once, although the queuing server is killed", async () => {
  const [writer, reader] = [await tokenFor("writer", "write"), await tokenFor("reader", "read")];
  const template = mockTaskJob("template", { type: "batch", job: { ParameterizedJob: { Payload: "optional" } } });
  await eventually("eu knows the writer", async () => {
    const registered = await call("PUT", `${http(us)}/v1/jobs?region=eu`, { Job: template }, as(writer));
    expect(registered).toMatchObject({ status: 200 });
  });
  const dispatch = (queue: string, token = writer) =>
    call("PUT", `${http(us)}/v1/job/template/dispatch?region=eu${queue}`, {}, as(token));

  // eu applies the write, but its response is lost.
  cluster.cut("us", { from: "eu", oneWay: true });
  const unanswered = await dispatch("&queue=10m");
  expect(unanswered).toMatchObject({ status: 202 });
  const launched = () => call("GET", `${http(eu)}/v1/jobs?prefix=template/dispatch`, undefined, as(SECRET));
  await eventually(async () => expect((await launched()).body).toHaveLength(1));

  cluster.cut("eu");
  await eventually("us knows that eu is gone", async () => {
    expect(await dispatch("")).toMatchObject({ status: 500, text: "No path to region" });
  });
  expect(await dispatch("&queue=10m", reader)).toMatchObject({ status: 403 });
  const [kept, removed, late] = [
    await dispatch("&queue=10m"),
    await dispatch("&queue=10m"),
    await dispatch("&queue=1s"),
  ];
  const ids = [unanswered, kept, removed, late].map(({ body }) => body.QueuedWriteID as string);
  expect((await remove(ids[2] ?? "")).status).toBe(200);
  await until(ids[3] ?? "", "expired");
  const list = await call("GET", `${http(us)}/v1/queued-writes`, undefined, as(writer));
  expect(list.body.map(({ Status, Method, Subject }: Json) => [Status, Method, Subject])).toEqual([
    ["sent", "jobs.dispatch", "template"],
    ["waiting", "jobs.dispatch", "template"],
    ["expired", "jobs.dispatch", "template"],
  ]);
  expect((await call("GET", `${http(us)}/v1/queued-writes`, undefined, as(reader))).body).toEqual([]);

  await cluster.kill("us");
  await cluster.restart("us");
  cluster.heal();
  for (const id of ids.slice(0, 2)) await until(id, "done");
  expect((await launched()).body).toHaveLength(2);
});
