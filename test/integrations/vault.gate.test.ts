// A real `vault`, found on PATH: the contract, and a job that reads a secret on a real agent.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { startAgent } from "../support/steppe.ts";
import { PUBLIC_KEY, signJwt } from "./provider.ts";
import { type RealProgram, startVault } from "./real-programs.ts";
import { vaultContract } from "./vault-contract.ts";

const ROLE = { role_type: "jwt", user_claim: "sub", token_policies: ["db"] };

let dir: string;
let vault: RealProgram;
let address: string;
let jwt: string;

const write = (path: string, body: object): Promise<void> => vault.api("POST", path, body);
const putSecret = (name: string, data: object): Promise<void> => write(`kv/data/${name}`, { data });

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-vault-"));
  vault = await startVault(dir);
  address = vault.address;
  await write("sys/mounts/kv", { type: "kv", options: { version: "2" } });
  await write("sys/policies/acl/db", { policy: 'path "kv/*" { capabilities = ["read", "list"] }' });
  await write("sys/auth/token/tune", { default_lease_ttl: "1h" });
  await write("sys/auth/jwt-nomad", { type: "jwt" });
  await write("auth/jwt-nomad/config", { jwt_validation_pubkeys: [PUBLIC_KEY] });
  await write("auth/jwt-nomad/role/web", { ...ROLE, bound_audiences: ["steppe"], token_ttl: "1h" });
  await eventually("the new engine takes writes", () => putSecret("shop", { password: "hunter2" }));
  jwt = await signJwt("test");
});
afterAll(async () => {
  await vault?.process.kill();
  rmSync(dir, { recursive: true });
});

vaultContract(() => ({ address, jwt, putSecret, revoke: (token) => write("auth/token/revoke", { token }) }));

test("a task logs in with its identity, reads a secret, and gets a new token at the maximum TTL", async () => {
  const config = join(dir, "agent.json");
  const identity = { aud: ["vault.io"], ttl: "1h" };
  writeFileSync(
    config,
    JSON.stringify({ vault: { enabled: true, address, jwt_auth_backend_path: "tasks", default_identity: identity } }),
  );
  const { process: agent, http } = await startAgent("-dev", "-config", config);
  onTestFinished(() => agent.stop());
  await write("sys/auth/tasks", { type: "jwt" });
  await eventually("Vault has the region's keys", () =>
    write("auth/tasks/config", { jwks_url: `${http}/.well-known/jwks.json` }),
  );
  const bounds = { bound_audiences: identity.aud, bound_claims: { nomad_job_id: "shop" } };
  await write("auth/tasks/role/shop", { ...ROLE, ...bounds, token_ttl: "6s", token_max_ttl: "8s" });

  const script = `set -e
    test "$PASSWORD" = hunter2
    test -n "$VAULT_TOKEN"
    while test "$(cat "$NOMAD_SECRETS_DIR/vault_token")" = "$VAULT_TOKEN"; do sleep 0.1; done`;
  const EmbeddedTmpl = 'PASSWORD={{ with secret "kv/shop" }}{{ .Data.data.password }}{{ end }}';
  const task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: "sh", args: ["-c", script] },
    Vault: { Role: "shop", ChangeMode: "noop" },
    Templates: [{ EmbeddedTmpl, DestPath: "secrets/env", Envvars: true }],
  };
  const group = { Name: "g", RestartPolicy: { Attempts: 0, Mode: "fail" }, Tasks: [task] };
  const Job = { ID: "shop", Type: "batch", TaskGroups: [group] };
  expect(await call("PUT", `${http}/v1/jobs`, { Job })).toMatchObject({ status: 200 });
  const hasEnded = ([first]: Json[]): boolean => ["complete", "failed"].includes(first?.ClientStatus);
  const { body, text } = await watchUntil(`${http}/v1/job/shop/allocations`, hasEnded);
  expect(body[0].ClientStatus, text).toBe("complete");
});
