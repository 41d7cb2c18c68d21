// Who may do what in an installation of joined machines: regions us and eu with one server each, and a node in us.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AclListRequest, CopyRequest, NodeRegisterRequest, NodeSignIdentityRequest } from "@steppe/proto";
import { connectNodeAgents, createServerClient, type RegionServices } from "@steppe/rpc";
import { createKey } from "@steppe/runtime/certificates";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { runSteppe } from "../support/steppe.ts";
import { logIn, TestMachine } from "./joined-access.ts";

const CALL = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
const UNKNOWN = "ACL token not found";
const root = mkdtempSync(join(tmpdir(), "steppe-joined-"));
let us: TestMachine;
let eu: TestMachine;
let node: TestMachine;
let management: string;

beforeAll(async () => {
  us = await TestMachine.start(root, "a", "127.0.0.201", undefined, { region: "us" });
  eu = await TestMachine.start(root, "e", "127.0.0.202", us.token("server"), { region: "eu" });
  node = await TestMachine.start(root, "n", "127.0.0.203", us.token("node"));
  management = await logIn(us.token("operator"), await createKey(), "ada@laptop");
});

afterAll(async () => {
  await Promise.all([node, eu, us].map((it) => it?.process.stop()));
  rmSync(root, { recursive: true, force: true });
});

/** The services of us, called with the certificate of `caller`. */
function grpcOf(caller: TestMachine): RegionServices {
  const channels = caller.channels();
  onTestFinished(() => channels.close());
  return createServerClient(() => [`${us.host}:4647`], "us", channels);
}

describe("without a bootstrap", () => {
  test("a login's token is a global management token, which other regions replicate", async () => {
    const self = await eventually(async () => JSON.parse((await eu.http("GET /v1/acl/token/self", management)).text));
    expect(self).toMatchObject({ Name: "ada@laptop", Type: "management", Global: true });
    const status = JSON.parse((await eu.http("GET /v1/acl/replication", management)).text);
    expect(status).toMatchObject({ Status: "replicating", Revision: 1, Changes: null });
  });

  test("a login in another region works there at once, and a repeat gets the same token", async () => {
    const { text } = eu.asRoot((it) => it.createToken({ role: "operator", region: "eu" }, Date.now() * 1e6));
    const key = await createKey();
    const secret = await logIn(text, key, "bob@laptop");
    expect((await eu.http("GET /v1/acl/tokens?stale", secret)).status).toBe(200);
    expect(await logIn(text, key, "bob@laptop")).toBe(secret);
  });

  test("no region gives out a bootstrap token, even for a secret that a server knows", async () => {
    const secrets = us.asRoot((it) => ["", it.sharedSecret("bootstrap"), it.sharedSecret("replication")]);
    for (const server of [us, eu]) {
      for (const BootstrapSecret of secrets) {
        const reply = await server.http("POST /v1/acl/bootstrap", "", { BootstrapSecret });
        expect(reply).toMatchObject({ status: 400, text: expect.stringContaining("run `steppe init`") });
      }
    }
  });
});

describe("the servers' secret", () => {
  const secret = () => us.asRoot((it) => it.sharedSecret("replication"));
  const listTokens = (caller: TestMachine, Query: object) =>
    grpcOf(caller).acl.listTokens(AclListRequest.create({ Query: { AuthToken: secret(), ...Query } }), CALL);
  const firstOfSnapshot = (caller: TestMachine) => {
    const request = CopyRequest.create({ Query: { AuthToken: secret() } });
    return grpcOf(caller).federation.snapshot(request, CALL)[Symbol.asyncIterator]().next();
  };

  test("is a management token from a server, in a call and in a stream", async () => {
    expect((await listTokens(eu, {})).Tokens.map(({ Name }) => Name)).toContain("ada@laptop");
    expect(await firstOfSnapshot(eu)).toMatchObject({ done: false });
  });

  test("is unknown from a node, also if a server forwards or relays the call", async () => {
    await expect(listTokens(node, {})).rejects.toThrow(UNKNOWN);
    await expect(listTokens(node, { Region: "eu" })).rejects.toThrow(UNKNOWN);
    await expect(listTokens(node, { Region: "eu", Forwarded: true, Relay: true })).rejects.toThrow(UNKNOWN);
    await expect(firstOfSnapshot(node)).rejects.toThrow(UNKNOWN);
  });

  test.each([
    "GET /v1/acl/tokens",
    "GET /v1/acl/tokens?region=eu",
    "GET /v1/event/stream?region=eu",
    "GET /v1/agent/self",
    "PUT /v1/system/gc?region=eu",
    "DELETE /v1/job/web?region=eu&queue=1m",
  ])("is unknown over HTTP: %s", async (route) => {
    for (const agent of [us, eu, node])
      expect(await agent.http(route, secret())).toMatchObject({ status: 403, text: expect.stringContaining(UNKNOWN) });
  });
});

describe("a removal", () => {
  const VARIABLE = "/v1/var/nomad/jobs/web";
  const read = async (path: string) => JSON.parse((await us.http(`GET ${path}`, management)).text);
  const steppe = (words: string) =>
    runSteppe(words.split(" "), {
      NOMAD_ADDR: `https://${us.host}:4646`,
      NOMAD_CACERT: us.folder.caFile,
      NOMAD_TOKEN: management,
    });

  function nodeAgentsOf(caller: TestMachine) {
    const channels = caller.channels();
    onTestFinished(() => channels.close());
    return connectNodeAgents(`${us.host}:4647`, "us", channels);
  }

  test("cannot be evaded: a machine acts only as its own node, even with another's secret", async () => {
    const { id: NodeID, secretId: SecretID } = node.asRoot((it) => it.nodeCredentials());
    const refusal = "may act only as its own node";
    const Nodes = [{ ID: crypto.randomUUID(), SecretID, Name: "twin", Datacenter: "dc1" }];
    await expect(nodeAgentsOf(node).register(NodeRegisterRequest.create({ Nodes }), CALL)).rejects.toThrow(refusal);
    const stream = nodeAgentsOf(us).watchAllocations({ Nodes: [{ NodeID, SecretID }] }, CALL);
    await expect(stream[Symbol.asyncIterator]().next()).rejects.toThrow(refusal);
  });

  test("keeps later secrets from a node that does not cooperate, and ends its allocations", async () => {
    const Tasks = [{ Name: "web", Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["600"] } }];
    const Job = { ID: "web", TaskGroups: [{ Name: "web", Disconnect: { LostAfter: 3600e9 }, Tasks }] };
    expect(await us.http("PUT /v1/jobs", management, { Job })).toMatchObject({ status: 200 });
    await us.http(`PUT ${VARIABLE}`, management, { Items: { password: "earlier" } });
    const { ID: AllocID } = await eventually(async () => {
      const [allocation] = await read("/v1/job/web/allocations");
      expect(allocation.ClientStatus).toBe("running");
      return allocation;
    });
    const { id: NodeID, secretId: SecretID } = node.asRoot((it) => it.nodeCredentials());
    const request = NodeSignIdentityRequest.create({
      Node: { NodeID, SecretID },
      AllocID,
      TaskName: "web",
      IdentityName: "default",
    });
    const tokens = [(await nodeAgentsOf(node).signIdentity(request, CALL)).JWT, `alloc:${AllocID}/web:${SecretID}`];
    const before = await Promise.all(tokens.map((it) => us.http(`GET ${VARIABLE}`, it)));
    expect(before.map(({ text }) => JSON.parse(text).Items.password)).toEqual(["earlier", "earlier"]);
    const blocked = tokens.map((it) => us.http(`GET ${VARIABLE}?index=${before[0]?.index}`, it));
    node.process.signal("SIGSTOP");

    const { output } = await steppe("machine remove n");
    expect(output).toMatch(/^Removed node n\.us \(\w{8}\)\nRevoked token \w{8}, with which it had joined\n$/);
    await us.http(`PUT ${VARIABLE}`, management, { Items: { password: "later" } });
    const after = await Promise.all([...blocked, ...tokens.map((it) => us.http(`GET ${VARIABLE}`, it))]);
    expect(after.map(({ status }) => status)).toEqual([403, 403, 403, 403]);
    await eventually(async () => expect(await read("/v1/nodes")).toEqual([]));
    expect(await read(`/v1/allocation/${AllocID}`)).toMatchObject({ ClientStatus: "lost" });
    node.process.signal("SIGCONT");
    await node.process.ended;
  });

  test("makes a server count as left, and its copy of the servers' secret worthless", async () => {
    eu.process.signal("SIGSTOP");
    const { output } = await steppe("machine token create -role node -ttl 10m -uses 2");
    expect(output).toMatch(
      /^steppe join steppe-node-\S+\nToken \w{8} of region us can be used 2 times.*\nNot confirmed yet by e\.eu\./,
    );
    expect(await steppe("machine remove e")).toMatchObject({ code: 1, output: expect.stringContaining("last server") });
    expect(await steppe("machine remove -force e")).toMatchObject({ code: 0 });
    await eventually(async () => {
      const { Members } = await read("/v1/agent/members");
      expect(Members).toContainEqual(expect.objectContaining({ Name: "e.eu", Status: "left" }));
    });
    const AuthToken = eu.asRoot((it) => it.sharedSecret("replication"));
    const listing = grpcOf(eu).acl.listTokens(AclListRequest.create({ Query: { AuthToken } }), {
      ...CALL,
      timeoutMs: 2000,
    });
    await expect(listing).rejects.toThrow();
    expect((await steppe("machine list")).output).toMatch(/ e +eu +server +127\.0\.0\.202:4646 +.* ago +.* ago\n/);
    expect((await steppe("machine token list")).output).toMatch(/ node +us +revoked +1 /);
  });
});
