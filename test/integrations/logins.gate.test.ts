// The login contract on a real Steppe process.
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { type Agent, startAgent } from "../support/steppe.ts";
import { loginContract, manage } from "./login-contract.ts";
import type { Put } from "./provider.ts";

let agent: Agent;
let put: Put;

beforeAll(async () => {
  agent = await startAgent("-dev", "-config", join(import.meta.dirname, "../cli/files/access.hcl"));
  put = await manage(agent.http);
});
afterAll(() => agent?.process.stop());

loginContract((path, body) => put(path, body));
