// The leader's duties get done although no term lasts as long as their intervals.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";

const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";
const SERVER = {
  min_heartbeat_ttl: "2s",
  heartbeat_grace: "10s",
  failover_heartbeat_ttl: "20s",
  job_gc_interval: "10s",
  job_gc_threshold: "1s",
  acl_token_gc_threshold: "1s",
};

test("a dead node, abandoned lock, dead job and expired token are cleaned up while the leader keeps changing", async () => {
  await using cluster = await Cluster.start({
    regions: ["eu"],
    servers: 2,
    clients: 0,
    config: ({ role }) =>
      role === "server" ? { server: SERVER, acl: { enabled: true, token_min_expiration_ttl: "1s" } } : {},
  });
  const ask = async (method: string, path: string, body?: object): Promise<Json> => {
    const headers = { "X-Nomad-Token": SECRET };
    const answer = await call(method, `${cluster.region("eu").http}/v1/${path}`, body, { headers });
    expect(answer.status, answer.text).toBe(200);
    return answer.body;
  };
  await ask("PUT", "acl/bootstrap", { BootstrapSecret: SECRET });
  const dead = await cluster.add("eu", "client");
  await cluster.add("eu", "client");
  await eventually("both nodes are registered", async () => expect(await ask("GET", "nodes")).toHaveLength(2));
  const Tasks = [{ Name: "task", Driver: "exec", Config: { command: "x" } }];
  await ask("PUT", "jobs", { Job: { ID: "dead", TaskGroups: [{ Name: "group", Count: 0, Tasks }] } });
  await ask("DELETE", "job/dead");
  await ask("PUT", "acl/token", { Name: "expired", Type: "management", ExpirationTTL: "1s" });
  await eventually("the lock is held", () => ask("PUT", "var/lock?lock-acquire", { Lock: { TTL: "10s" } }));
  await dead.kill();

  const handOver = async () => {
    const leader = await ask("GET", "status/leader");
    const { Members } = await ask("GET", "agent/members");
    const { Name } = Members.find(({ Addr, Tags }: Json) => `${Addr}:${Tags.port}` !== leader);
    await ask("PUT", `operator/raft/transfer-leadership?id=${Name}`);
  };
  await eventually("the duties are done", async () => {
    await handOver();
    expect({
      nodes: (await ask("GET", "nodes")).map(({ Status }: Json) => Status).sort(),
      lock: (await ask("GET", "var/lock")).Lock ?? "none",
      jobs: await ask("GET", "jobs"),
      tokens: (await ask("GET", "acl/tokens")).map(({ Name }: Json) => Name),
    }).toEqual({ nodes: ["down", "ready"], lock: "none", jobs: [], tokens: ["Bootstrap Token"] });
  });
  const { ID } = (await ask("GET", "nodes")).find(({ Status }: Json) => Status === "ready");
  expect(JSON.stringify((await ask("GET", `node/${ID}`)).Events)).not.toContain("heartbeat missed");
});
