// Tasks that use Consul and Vault, tested against doubles of both.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type AllocationUpdate,
  Node,
  Service,
  ServiceCheck,
  type Task,
  type TaskState,
  Template,
  Vault,
  WaitConfig,
  WorkloadIdentity,
} from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ConsulApi } from "../consul/consul-api.ts";
import { ConsulRegistry } from "../consul/registry.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { type ConsulDouble, startConsulDouble } from "../testing/consul-double.ts";
import { assignedTo, fixedJitter, jobOf, noLeases, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { startVaultDouble, type VaultDouble } from "../testing/vault-double.ts";
import { VaultApi } from "../vault/vault-api.ts";
import { AllocRunner } from "./runner.ts";
import { AllocationStore } from "./store.ts";

const clock = createClock();
let dir: string;
let consul: ConsulDouble;
let vault: VaultDouble;
let registry: ConsulRegistry;
let runner: AllocRunner;
let state: TaskState;
/** How many services Consul had each time that the task got its kill signal. */
let listedAtSignals: number[];
let env: Readonly<Record<string, string>>;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-neighbours-"));
  consul = await startConsulDouble("consul-token");
  vault = await startVaultDouble("agent-token", "main/vault_default");
  const api = new ConsulApi({ ...consul.place, token: "consul-token", namespace: "" });
  registry = new ConsulRegistry(api, "n", clock, silent);
  registry.start();
  listedAtSignals = [];
});
afterEach(async () => {
  await runner.stop();
  await registry.close();
  await Promise.all([consul.close(), vault.close()]);
  rmSync(dir, { recursive: true });
});

async function run(task: Partial<Task>, vaultToken = "agent-token"): Promise<void> {
  const job = jobOf([{ Config: { run_for: "1h" }, ...task }]);
  const driver = createMockDriver(clock);
  runner = new AllocRunner(assignedTo(job), job, {
    node: Node.create({ ID: "n", Attributes: { "unique.network.ip-address": "10.0.0.1" } }),
    region: "global",
    allocDir: join(dir, "alloc"),
    hostEnv: {},
    drivers: new Map([
      [
        "mock_driver",
        {
          ...driver,
          start: async (context, request) => {
            env = context.env;
            const handle = await driver.start(context, request);
            const stop: typeof handle.stop = (...args) => {
              listedAtSignals.push(consul.services.size);
              return handle.stop(...args);
            };
            return { ...handle, stop };
          },
        },
      ],
    ]),
    probe: async () => ({ ok: true, output: "", statusCode: 0 }),
    store: new AllocationStore(dir, silent),
    reads: createRegionData().reads,
    sign: async (_, task, identity) => ({ JWT: `${task}/${identity}`, TTL: 0 }),
    consul: registry,
    vault: new VaultApi({ ...vault.place, token: vaultToken, namespace: "", role: "", jwtPath: "jwt-nomad" }),
    maxKillTimeoutMs: 30_000,
    ...noLeases,
    networks: { own: undefined, cni: undefined },
    report: (update: AllocationUpdate) => {
      state = update.TaskStates.main as TaskState;
    },
    clock,
    random: fixedJitter(),
    logger: silent,
  });
  await runner.start();
}

const template = (EmbeddedTmpl: string): Template =>
  Template.create({
    EmbeddedTmpl,
    DestPath: "local/out",
    Splay: 0,
    ChangeMode: "noop",
    Wait: WaitConfig.create({ Min: 1e6, Max: 1e9 }),
  });
const file = (path = "local/out") => readFileSync(join(runner.root, "main", path), "utf8");
const until = (check: () => void) => eventually(check);

test("Consul: a template renders keys and services, and is rendered again when they change", async () => {
  consul.setKey("app/web/port", "80");
  const text = '{{ key "app/web/port" }} {{ keyOrDefault "app/none" "-" }} {{ range ls "app/web" }}{{ .Key }}{{ end }}';
  await run({ Templates: [template(`${text} {{ range service "db|any" }}{{ .Address }}:{{ .Port }}{{ end }}`)] });
  await until(() => expect(file()).toBe("80 - port "));
  consul.services.set("db-1", { ID: "db-1", Name: "db", Address: "", Port: 5432, Checks: [] });
  consul.setKey("app/web/port", "81");
  await until(() => expect(file()).toBe("81 - port 10.1.1.1:5432"));
});

test("Consul: a service is deregistered before its task is signalled for a restart, and returns with it", async () => {
  await run({ Services: [Service.create({ Name: "web", Provider: "consul" })] });
  await until(() => expect(consul.services.size).toBe(1));
  await runner.requests.restart("main", false);
  expect(listedAtSignals).toEqual([0]);
  await until(() => expect(consul.services.size).toBe(1));
});

test("Consul: a service and its checks are registered while the task runs", async () => {
  const checks = [
    { Type: "http", Path: "/health", Interval: 10e9, Timeout: 2e9 },
    { Type: "script", Command: "true", Interval: 1e9, Timeout: 1e9 },
  ].map((fields, i) => ServiceCheck.create({ Name: `check-${i}`, ...fields }));
  const offered = { Name: "web", Provider: "consul", PortLabel: "8080", Tags: ["v1"], Checks: checks };
  await run({ Services: [Service.create(offered)] });
  await until(() => expect(consul.services.size).toBe(1));
  const [[id, service] = []] = consul.services;
  expect(id).toBe(`_nomad-task-${runner.id}-main-web-8080`);
  expect(service).toMatchObject({
    Name: "web",
    Tags: ["v1"],
    Address: "10.0.0.1",
    Port: 8080,
    Checks: [{ HTTP: "http://10.0.0.1:8080/health", Interval: "10000ms" }, { TTL: "32000ms" }],
  });
  // The driver does not support exec, so the script check fails, and the failure is reported to Consul.
  await until(() => expect(consul.checks.get(service?.Checks[1]?.CheckID ?? "")).toBe("critical"));
  await runner.stop();
  await until(() => expect(consul.services.size).toBe(0));
});

test("Consul: the node's stale services are deregistered, and other nodes' services are kept", async () => {
  const left = (node: string) => ({ ID: node, Name: node, Meta: { "steppe-node": node }, Checks: [] });
  for (const node of ["n", "other"]) consul.services.set(node, left(node));
  await run({ Services: [Service.create({ Name: "web", Provider: "consul", PortLabel: "80" })] });
  await until(() => expect([...consul.services.values()].map(({ Name }) => Name)).toEqual(["other", "web"]));
});

test("Vault: a task gets a token with its policies, which is renewed and used by its templates", async () => {
  vault.putSecret("db", { password: "one" });
  vault.leaseSeconds = 1;
  await run({
    Vault: Vault.create({ Policies: ["db"], ChangeMode: "noop" }),
    Templates: [
      template('{{ with secret "kv/db" }}{{ .Data.data.password }}{{ end }} {{ range secrets "kv/" }}{{ . }}{{ end }}'),
    ],
  });
  await until(() => expect(state.State).toBe("running"));
  expect([file(), file("secrets/vault_token"), env.VAULT_TOKEN]).toEqual(["one db", "task-1", "task-1"]);
  expect(vault.tokens.get("task-1")).toMatchObject({ path: "/v1/auth/token/create", policies: ["db"] });
  await until(() => expect(vault.renewed.length).toBeGreaterThan(1));
  // A token that Vault no longer knows is replaced.
  vault.tokens.delete("task-1");
  await until(() => expect(file("secrets/vault_token")).toBe("task-2"));
});

test("Vault: a task with a Vault identity logs in with that identity", async () => {
  await run({ Vault: Vault.create({ Role: "web" }), Identities: [WorkloadIdentity.create({ Name: "vault_default" })] });
  await until(() => expect(state.State).toBe("running"));
  const login = { path: "/v1/auth/jwt-nomad/login", role: "web", jwt: "main/vault_default" };
  expect([vault.tokens.get("task-1"), env.VAULT_TOKEN]).toEqual([login, "task-1"]);
});

test("Vault: a task without policies or a role fails, rather than inherit the agent's policies", async () => {
  await run({ Vault: Vault.create({}) });
  await until(() => expect(state.State).toBe("dead"));
  expect(state.Events.map((event) => event.DisplayMessage)).toContain(
    "vault: the task's vault block must set policies or role",
  );
  expect(vault.tokens.size).toBe(0);
});
