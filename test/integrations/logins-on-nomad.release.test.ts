// The login contract on a real Nomad, which shows that its expected values are right.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { afterAll, beforeAll } from "vitest";
import { nomadAgent } from "../nomad-parity/systems.ts";
import type { Process } from "../support/process.ts";
import { loginContract, manage } from "./login-contract.ts";
import type { Put } from "./provider.ts";

let dir: string;
let nomad: Process;
let put: Put;

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-logins-"));
  const [http, rpc, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const blocks = `
    ports { http = ${http}, rpc = ${rpc}, serf = ${serf} }
    server { enabled = true, bootstrap_expect = 1 }
    acl { enabled = true }`;
  nomad = nomadAgent(dir, "global", "server", blocks);
  put = await manage(`http://127.0.0.1:${http}`);
});
afterAll(async () => {
  await nomad?.kill();
  rmSync(dir, { recursive: true });
});

loginContract((path, body) => put(path, body));
