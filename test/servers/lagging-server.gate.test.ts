import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Answer, call, type Json } from "../support/api.ts";

const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";
const WRITE = 'namespace "default" { policy = "write" }';

type Request = readonly [method: string, path: string, body?: object | undefined, token?: string];

let cluster: Cluster;
let current: ClusterProcess;
let lagging: ClusterProcess;

function ask({ http }: ClusterProcess, ...[method, path, body, token = SECRET]: Request): Promise<Answer<Json>> {
  return call(method, `${http}/v1/${path}`, body, { headers: { "X-Nomad-Token": token } });
}

async function write(...request: Request): Promise<Json> {
  const { status, text, body } = await ask(current, ...request);
  expect(status, text).toBe(200);
  return body;
}

/** The response to `second`, which reaches a server that was paused while `first` was acknowledged. */
async function after(first: Request, second: Request): Promise<Answer<Json>> {
  await ask(lagging, "GET", "namespaces");
  await lagging.pause();
  await write(...first);
  const [answer] = await Promise.all([ask(lagging, ...second), lagging.resume()]);
  return answer;
}

function register(ID: string, fields: object = {}, token = SECRET): Request {
  const TaskGroups = [{ Name: "group", Count: 0, Tasks: [{ Name: "task", Driver: "exec", Config: { command: "x" } }] }];
  return ["PUT", "jobs", { Job: { ID, TaskGroups, ...fields } }, token];
}

const namespace = (Name: string, fields: object = {}): Request => ["PUT", `namespace/${Name}`, { Name, ...fields }];
const pool = (Name: string): Request => ["PUT", `node/pool/${Name}`, { Name }];
const policy = (Name: string, Rules: string): Request => ["PUT", `acl/policy/${Name}`, { Name, Rules }];

beforeAll(async () => {
  const config = () => ({ acl: { enabled: true } });
  cluster = await Cluster.start({ regions: ["eu"], servers: 2, natsNodes: 1, clients: 0, config });
  [current, lagging] = cluster.region("eu").servers as [ClusterProcess, ClusterProcess];
  await write("PUT", "acl/bootstrap", { BootstrapSecret: SECRET });
  await write(...policy("writer", WRITE));
  // Otherwise the resumed server would often read the log before the request.
  await cluster.slow("eu/server-2", "eu/nats-1", { latencyMs: 40 });
});

afterAll(async () => cluster?.close());

test("a new namespace, node pool, role and auth method can be used at once", async () => {
  const Config = { JWKSURL: "https://keys.invalid", BoundAudiences: ["steppe"] };
  const method = { Name: "sso", Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config };
  const answers = [
    await after(namespace("new"), register("a", { Namespace: "new" })),
    await after(pool("new"), register("b", { NodePool: "new" })),
    await after(
      ["PUT", "acl/role", { Name: "new", Policies: [{ Name: "writer" }] }],
      ["PUT", "acl/token", { Type: "client", Roles: [{ Name: "new" }] }],
    ),
    await after(
      ["PUT", "acl/auth-method", method],
      ["PUT", "acl/binding-rule", { AuthMethod: "sso", BindType: "policy", BindName: "writer" }],
    ),
  ];
  expect(answers.map(({ status, text }) => (status === 200 ? status : text))).toEqual([200, 200, 200, 200]);
});

test.each<[string, (token: string) => Request]>([
  ["register a job", (token) => register("forbidden", {}, token)],
  ["write a variable", (token) => ["PUT", "var/forbidden", { Items: { a: "b" } }, token]],
  ["stop a job", (token) => ["DELETE", "job/b", undefined, token]],
  ["configure an agent", (token) => ["PUT", "agent/schedulers/config", { num_schedulers: 0 }, token]],
])("a deleted token cannot %s", async (_, request) => {
  const { AccessorID, SecretID } = await write("PUT", "acl/token", { Type: "management" });
  expect(await after(["DELETE", `acl/token/${AccessorID}`], request(SecretID))).toMatchObject({ status: 403 });
});

test("a narrowed policy and a namespace's new rules hold at once", async () => {
  await write(...policy("narrowed", WRITE));
  const { SecretID } = await write("PUT", "acl/token", { Type: "client", Policies: ["narrowed"] });
  const denied = await after(policy("narrowed", 'node { policy = "read" }'), register("forbidden", {}, SecretID));
  expect(denied).toMatchObject({ status: 403 });
  await write(...namespace("strict"));
  const noExec = namespace("strict", { Capabilities: { DisabledTaskDrivers: ["exec"] } });
  const { text } = await after(noExec, register("forbidden", { Namespace: "strict" }));
  expect(text).toContain('used task driver "exec" is not allowed');
  expect((await ask(current, "GET", "jobs?namespace=*&prefix=forbidden")).body).toEqual([]);
});

test("a job is registered once, in its namespace's new default pool", async () => {
  await write(...pool("preferred"));
  await write(...namespace("pooled"));
  const prefer = namespace("pooled", { NodePoolConfiguration: { Default: "preferred" } });
  expect(await after(prefer, register("c", { Namespace: "pooled" }))).toMatchObject({ status: 200 });
  expect((await ask(current, "GET", "job/c?namespace=pooled")).body).toMatchObject({
    NodePool: "preferred",
    Version: 0,
  });
  expect((await ask(current, "GET", "job/c/evaluations?namespace=pooled")).body).toHaveLength(1);
});
