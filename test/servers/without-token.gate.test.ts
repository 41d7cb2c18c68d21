// Calls every HTTP route and gRPC method of a secured server and its node without a token. Both lists come from the
// declarations, so a new route that answers fails this test until it is listed.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { type ServiceDefinition, SteppeError, silentLogger } from "@steppe/model";
import * as proto from "@steppe/proto";
import { type Channels, createChannels, TlsIdentity, TransportFailure } from "@steppe/rpc";
import { type GrpcMethod, grpcMethods } from "@steppe/rpc/internal";
import { createClock } from "@steppe/runtime";
import { createAuthority } from "@steppe/runtime/certificates";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Agent, startAgent } from "../support/steppe.ts";

/** Each is open in Nomad too, or holds nothing of the region. Lists show only what the caller may read. */
const OPEN_ROUTES = [
  "GET /",
  "GET /.well-known/jwks.json",
  "GET /v1/acl/auth-methods",
  "GET /v1/acl/policies",
  "GET /v1/acl/policy/self",
  "GET /v1/acl/roles",
  "GET /v1/acl/token/self",
  "GET /v1/agent/health",
  "GET /v1/metrics",
  "GET /v1/namespaces",
  "GET /v1/node/pools",
  "GET /v1/openapi.json",
  "GET /v1/operator/license",
  "GET /v1/operator/upgrade-check/vault-workload-identity",
  "GET /v1/plugins",
  "GET /v1/regions",
  "GET /v1/status/leader",
  "GET /v1/status/peers",
  "GET /v1/vars",
  "GET /v1/volumes",
  "GET /v1/volumes/claims",
  "POST /v1/search",
  "POST /v1/search/fuzzy",
  "PUT /v1/search",
  "PUT /v1/search/fuzzy",
];

/**
 * Not denied to a caller with a node's certificate: the methods behind the open routes, those whose request carries
 * another proof, such as a login or a node's secret, and the member list.
 */
const OPEN_METHODS = [
  "Acl/Bootstrap",
  "Acl/ListAuthMethods",
  "Acl/ListPolicies",
  "Acl/ListRoles",
  "Acl/Login",
  "Acl/OidcAuthUrl",
  "Acl/OidcCompleteAuth",
  "Acl/OwnPolicies",
  "Acl/OwnToken",
  "ClientCalls/Input",
  "HostVolumes/List",
  "Keyring/ListPublic",
  "Namespaces/List",
  "NodeAgents/Answer",
  "NodeAgents/Drain",
  "NodeAgents/Heartbeat",
  "NodeAgents/Register",
  "NodeAgents/RenewLease",
  "NodeAgents/ReportAllocations",
  "NodeAgents/SignIdentity",
  "NodeAgents/TakeRequests",
  "NodeAgents/UpdateAllocations",
  "NodeAgents/WatchAllocations",
  "NodePools/List",
  "Search/Fuzzy",
  "Search/Prefix",
  "ServerCalls/Members",
  "Status/Leader",
  "Status/Peers",
  "Variables/List",
];

/** Every name in the region contains this. */
const HIDDEN = "hidden";

const folder = mkdtempSync(join(tmpdir(), "steppe-secured-"));
const authority = await createAuthority("authority", 1);
const agents: Agent[] = [];
let rpc: string;
let headers: Record<string, string>;
let allocation: Json;

const certificate = (name: string, by = authority) =>
  by.sign({ commonName: name, dnsNames: [name], ipAddresses: [], days: 1 });

async function start(role: string, hcl: string): Promise<Agent> {
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, `${role}.${name}`), text);
    return join(folder, `${role}.${name}`);
  };
  const { cert, key } = await certificate(`${role}.global.steppe`);
  const text = `name = "${HIDDEN}-${role}"
    data_dir = "${folder}/${role}"
    bind_addr = "127.0.0.1"
    tls {
      rpc = true
      ca_file = "${write("ca", authority.cert)}"
      cert_file = "${write("pem", cert)}"
      key_file = "${write("key", key)}"
    }
    ${hcl}\n`;
  const agent = await startAgent("-config", write("hcl", text));
  agents.push(agent);
  return agent;
}

beforeAll(async () => {
  const server = await start("server", "server { enabled = true }\nacl { enabled = true }");
  rpc = `127.0.0.1:${(await server.process.line(({ msg }) => msg === "gRPC listens")).port}`;
  // The node has no `acl` block.
  const options = 'options = { "driver.mock_driver.enable" = "true" }';
  await start("client", `client {\n enabled = true\n servers = ["${rpc}"]\n ${options}\n}`);
  headers = { "X-Nomad-Token": (await call("PUT", `${server.http}/v1/acl/bootstrap`)).body.SecretID };
  const objects = {
    [`job/${HIDDEN}`]: { Job: mockTaskJob(HIDDEN) },
    [`var/${HIDDEN}`]: { Items: { key: HIDDEN } },
    [`namespace/${HIDDEN}`]: { Name: HIDDEN },
    [`node/pool/${HIDDEN}`]: { Name: HIDDEN },
    [`acl/policy/${HIDDEN}`]: { Name: HIDDEN, Rules: 'node { policy = "read" }' },
    "acl/role": { Name: HIDDEN, Policies: [{ Name: HIDDEN }] },
  };
  for (const [path, body] of Object.entries(objects)) {
    expect(await call("PUT", `${server.http}/v1/${path}`, body, { headers })).toMatchObject({ status: 200 });
  }
  const isRunning = (rows: Json[]) => rows[0]?.ClientStatus === "running";
  [allocation] = (await watchUntil(`${server.http}/v1/allocations`, isRunning, { headers })).body;
});

afterAll(async () => {
  await Promise.all(agents.map(({ process }) => process.kill()));
  rmSync(folder, { recursive: true, force: true });
});

/** An object that exists, so that a route does not fail for the lack of one. */
function idFor(path: string): string {
  if (/^\/v1\/(client|allocation)\//.test(path)) return allocation.ID;
  if (path.startsWith("/v1/evaluation/")) return allocation.EvalID;
  return path.startsWith("/v1/node/{id}") ? allocation.NodeID : HIDDEN;
}

test.each([
  ["server", 0],
  ["node", 1],
])("over HTTP, a %s answers only the open routes, and names something only in its metrics", async (_, n) => {
  const answered: string[] = [];
  const naming: string[] = [];
  for (const { method, path } of ROUTES.flatMap(operationsOf)) {
    const url = `${agents[n]?.http}${path.replace("{id}", idFor(path))}`;
    const body = method === "GET" ? null : JSON.stringify({ Context: "all", Text: HIDDEN });
    const response = await fetch(url, { method, body, redirect: "manual", signal: AbortSignal.timeout(DEADLINE_MS) });
    if (response.status < 400) answered.push(`${method} ${path}`);
    const shown = `${await response.text()} ${[...response.headers.values()]}`;
    // An error may repeat the ID in the request.
    if (shown.includes(response.ok || !url.includes(HIDDEN) ? HIDDEN : `${HIDDEN}-`)) naming.push(`${method} ${path}`);
  }
  expect(answered.sort()).toEqual(OPEN_ROUTES);
  expect(naming).toEqual(["GET /v1/metrics"]);
  expect(await call("GET", `${agents[n]?.http}/v1/metrics?region=*`)).toMatchObject({ status: 403 });
});

test("with a token, the node answers its own routes, and passes on the status routes and ACL writes", async () => {
  const v1 = `${agents[1]?.http}/v1`;
  for (const path of ["agent/self", "status/summary", "status/scheduling", "operator/regions", "metrics?region=*"]) {
    expect([path, (await call("GET", `${v1}/${path}`, undefined, { headers })).status]).toEqual([path, 200]);
  }
  expect(await call("PUT", `${v1}/acl/token`, { Type: "management" }, { headers })).toMatchObject({ status: 200 });
});

/** `Calls.Multiplex` is left out of the list, because it carries all the unary calls. */
const METHODS = Object.entries(proto)
  .filter(([name]) => name.endsWith("Definition") && name !== "CallsDefinition")
  .flatMap(([, definition]) => Object.values(grpcMethods(definition as ServiceDefinition)) as GrpcMethod[]);

function channelsWith(material?: { cert: string; key: string }): Channels {
  const tls = material && { tls: new TlsIdentity({ ca: authority.cert, ...material }) };
  const channels = createChannels({ clock: createClock(), logger: silentLogger, ...tls });
  onTestFinished(() => channels.close());
  return channels;
}

/** Calls each method, and resolves with the first response or the error, by method. */
async function callAll(channels: Channels): Promise<[name: string, answer: unknown][]> {
  const channel = channels.to(rpc, "global");
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const send = async (method: GrpcMethod) => {
    // The rules of node pools check each pool that a request names.
    const empty = method.decodeRequest(new Uint8Array()) as object;
    const request = { ...empty, Names: [HIDDEN], NodePools: [proto.NodePool.create({ Name: HIDDEN })] };
    if (!method.responseStream) return await channel.unary(method, request, { signal, timeoutMs: DEADLINE_MS });
    for await (const message of channel.stream(method, request, signal)) return message;
    return {};
  };
  const answers: [string, unknown][] = [];
  for (const method of METHODS) {
    answers.push([method.path.replace("/steppe.v1.", ""), await send(method).catch((error: unknown) => error)]);
  }
  return answers;
}

/** Checks that `Enrollment` is not served, as only joined servers have it. Resolves with the other methods' answers. */
async function callServed(channels: Channels): Promise<[name: string, answer: unknown][]> {
  const { enrollment, others = [] } = Object.groupBy(await callAll(channels), ([name]) =>
    name.startsWith("Enrollment/") ? "enrollment" : "others",
  );
  const unimplemented = expect.objectContaining({ message: expect.stringContaining("gRPC status 12") });
  expect(enrollment?.map(([, answer]) => answer)).toEqual([unimplemented, unimplemented, unimplemented]);
  return others;
}

test("over gRPC, a node's certificate without a token gets only the open methods", async () => {
  const answers = await callServed(channelsWith(await certificate("client.global.steppe")));
  const answered = answers.filter(
    ([, answer]) => !(answer instanceof SteppeError && answer.code === "permission-denied"),
  );
  expect(answered.map(([name]) => name).sort()).toEqual(OPEN_METHODS);
  // A node agent needs the member list for its own HTTP API.
  const naming = answered.filter(([, answer]) => JSON.stringify(answer).includes(HIDDEN));
  expect(naming.map(([name]) => name)).toEqual(["ServerCalls/Members"]);
});

test("over gRPC, no method answers a user's certificate", async () => {
  const answers = await callServed(channelsWith(await certificate("cli.global.steppe")));
  expect(new Set(answers.map(([, answer]) => (answer as SteppeError).code))).toEqual(new Set(["permission-denied"]));
});

test("over gRPC, no method answers without a certificate of the CA", async () => {
  const foreign = await certificate("server.global.steppe", await createAuthority("authority", 1));
  for (const material of [undefined, foreign]) {
    const answers = await callAll(channelsWith(material));
    expect(answers.filter(([, answer]) => !(answer instanceof TransportFailure))).toEqual([]);
  }
});
