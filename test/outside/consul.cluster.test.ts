// The Consul contract on a real `consul`, found on PATH.

import { freePort } from "@steppe/log/internal";
import { afterAll, beforeAll, expect } from "vitest";
import { call, eventually } from "../kit/api.ts";
import { Process } from "../kit/process.ts";
import { consulContract } from "./consul-contract.ts";
import { AGENT_TOKEN } from "./loopback.ts";

let consul: Process;
let address: string;

async function setKey(key: string, value: string): Promise<void> {
  const headers = { "X-Consul-Token": AGENT_TOKEN };
  expect(await call("PUT", `${address}/v1/kv/${key}`, value, { headers })).toMatchObject({ status: 200 });
}

beforeAll(async () => {
  const [http, server, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const config = `
    disable_update_check = true
    node_name = "consul"
    bind_addr = "127.0.0.1"
    primary_datacenter = "dc1"
    ports { http = ${http}, server = ${server}, serf_lan = ${serf}, serf_wan = -1, dns = -1, grpc = -1 }
    acl { enabled = true, default_policy = "deny", tokens { master = "${AGENT_TOKEN}", agent = "${AGENT_TOKEN}" } }`;
  consul = new Process("consul", "consul", ["agent", "-dev", "-hcl", config], { env: { CHECKPOINT_DISABLE: "1" } });
  address = `http://127.0.0.1:${http}`;
  await consul.line(({ msg }) => msg.includes("Consul agent running"), 60_000);
  await eventually("Consul takes writes", 30_000, () => setKey("ready", ""));
});
afterAll(() => consul?.kill());

consulContract(() => ({ address, setKey }));
