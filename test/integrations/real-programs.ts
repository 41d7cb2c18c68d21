// A real Vault and a real Consul, found on PATH, in their development modes on loopback.
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { call, type Json } from "../support/api.ts";
import { Process } from "../support/process.ts";
import { AGENT_TOKEN } from "./loopback.ts";

/**
 * The tests keep all processors busy, so more threads and early collections only add to the cost of a program in Go.
 * Benchmarks start the same programs, and must measure them with Go's defaults.
 */
export const CHEAPER_GO = process.env.VITEST ? { GOMAXPROCS: "1", GOGC: "400" } : {};

export interface RealProgram {
  readonly address: string;
  readonly process: Process;
  /** Sends a request with the root token, and throws unless it succeeds. `path` is relative to `/v1/`. */
  api(method: string, path: string, body?: unknown): Promise<Json>;
}

export async function startVault(home: string): Promise<RealProgram> {
  const host = `127.0.0.1:${await freePort()}`;
  const flags = ["-dev", "-dev-no-store-token", `-dev-root-token-id=${AGENT_TOKEN}`, `-dev-listen-address=${host}`];
  const process = new Process("vault", "vault", ["server", ...flags], { env: { ...CHEAPER_GO, HOME: home } });
  await process.line(({ msg }) => msg.includes("Root Token:"));
  return programAt(`http://${host}`, process, "X-Vault-Token");
}

/** `more`: further lines of its configuration. */
export async function startConsul(more = ""): Promise<RealProgram> {
  const [http, server, serf] = await Promise.all([freePort(), freePort(), freePort()]);
  const config = `
    disable_update_check = true
    log_level = "info"
    node_name = "consul"
    bind_addr = "127.0.0.1"
    primary_datacenter = "dc1"
    ports { http = ${http}, server = ${server}, serf_lan = ${serf}, serf_wan = -1, dns = -1, grpc = -1 }
    ${more}`;
  const process = new Process("consul", "consul", ["agent", "-dev", "-hcl", config], {
    env: { ...CHEAPER_GO, CHECKPOINT_DISABLE: "1" },
  });
  await process.line(({ msg }) => msg.includes("Consul agent running"));
  const consul = programAt(`http://127.0.0.1:${http}`, process, "X-Consul-Token");
  await eventually("Consul takes writes", () => consul.api("PUT", "kv/ready", ""));
  return consul;
}

/** Lets the tasks of a region log in, with a role "tasks" that may do everything. */
export async function trustRegion(vault: RealProgram, http: string): Promise<void> {
  const policy =
    'path "*" { capabilities = ["create", "read", "update", "list"] }\npath "secret/data/denied" { capabilities = ["deny"] }';
  await vault.api("PUT", "sys/policies/acl/tasks", { policy });
  await vault.api("PUT", "sys/auth/jwt-nomad", { type: "jwt" });
  const config = { jwks_url: `${http}/.well-known/jwks.json`, default_role: "tasks" };
  await eventually("Vault has the region's keys", () => vault.api("PUT", "auth/jwt-nomad/config", config));
  await vault.api("PUT", "auth/jwt-nomad/role/tasks", TASK_ROLE);
}

export const TASK_ROLE = {
  role_type: "jwt",
  user_claim: "sub",
  bound_audiences: ["vault.io"],
  token_policies: ["tasks"],
  token_ttl: "1h",
};

/** The block for servers and node agents. */
export const vaultBlock = ({ address }: RealProgram): string => `vault {
  enabled = true
  address = "${address}"
  default_identity {
    aud = ["vault.io"]
    ttl = "1h"
    extra_claims { workload = "\${job.id}:\${group.name}:\${task.name}:\${node.pool}:\${vault.role}:\${other}" }
  }
}
`;

/** Mounts an authority whose role "any" issues every name. Returns its certificate. */
export async function mountAuthority(vault: RealProgram, path: string): Promise<string> {
  await vault.api("PUT", `sys/mounts/${path}`, { type: "pki" });
  await vault.api("PUT", `${path}/roles/any`, { allow_any_name: true, key_type: "ec", not_before_duration: "1s" });
  const root = { common_name: "root", key_type: "ec", ttl: "700h" };
  return (await vault.api("PUT", `${path}/root/generate/internal`, root)).data.certificate;
}

function programAt(address: string, process: Process, tokenHeader: string): RealProgram {
  return {
    address,
    process,
    async api(method, path, body) {
      const answer = await call(method, `${address}/v1/${path}`, body, { headers: { [tokenHeader]: AGENT_TOKEN } });
      if (answer.status >= 300) throw new Error(`${method} ${path} answered ${answer.status}: ${answer.text}`);
      return answer.body;
    },
  };
}
