// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
import { Claims, Node, Resources, Task, type TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { assignedTo, jobOf } from "../testing/fixtures.ts";
import { type ClientOptions, envRulesOf } from "./client-options.ts";
import { taskEnvironment } from "./environment.ts";
import { inheritedVariables } from "./inherited-variables.ts";
import { interpolateBlock } from "./interpolate.ts";
import { taskConfig } from "./task-config.ts";

const job = jobOf(
  [
    {
      Env: {
        GREETING: "from ${NOMAD_TASK_NAME} on ${attr.kernel.name} in ${node.datacenter}",
        NOMAD_DC: "mine",
        PATH: "/own",
      },
      Meta: { "log-level": "debug" },
      Resources: Resources.create({ CPU: 250, MemoryMB: 64 }),
    },
  ],
  { Meta: { owner: "ops", "log-level": "info" } },
);
const group = job.TaskGroups[0] as TaskGroup;
const { env, variables } = taskEnvironment({
  allocation: assignedTo(job, 3),
  job,
  group,
  task: group.Tasks[0] as Task,
  node: Node.create({ Name: "n1", Datacenter: "dc1", Attributes: { "kernel.name": "linux" }, Meta: { rack: "r1" } }),
  region: "eu",
  sharedDir: "/a/alloc",
  taskDir: "/a/main",
  filesystem: "host",
  hostEnv: inheritedVariables({ PATH: "/bin", HOME: "/root", VAULT_TOKEN: "secret", NODE_COMPILE_CACHE: "/cache" }),
  templateEnv: { FROM_TEMPLATE: "yes" },
});

test("a task's environment has its identity, directories and resource limits", () => {
  expect(env).toMatchObject({
    NOMAD_ALLOC_ID: assignedTo(job, 3).ID,
    NOMAD_ALLOC_NAME: "example.web[3]",
    NOMAD_ALLOC_INDEX: "3",
    NOMAD_JOB_ID: "example",
    NOMAD_GROUP_NAME: "web",
    NOMAD_REGION: "eu",
    NOMAD_ALLOC_DIR: "/a/alloc",
    NOMAD_TASK_DIR: "/a/main/local",
    NOMAD_SECRETS_DIR: "/a/main/secrets",
    NOMAD_CPU_LIMIT: "250",
    NOMAD_MEMORY_LIMIT: "64",
  });
});

test.each([
  [true, "0,2-4"],
  [false, "3,0,2,4"],
])(
  "a task's environment has the IDs and total MHz of its reserved cores (as Nomad: %s)",
  (InterpolatesAsNomad, numbers) => {
    const cores = (Cores: number) => ({
      Name: `with-${Cores}`,
      Resources: Resources.create({ Cores }),
      InterpolatesAsNomad,
    });
    const pinned = jobOf([cores(1), cores(4)]);
    const [shared] = pinned.TaskGroups as [TaskGroup];
    const NodeResources = { Cpu: { CpuShares: 12_000, TotalCpuCores: 6, ReservableCpuCores: [0, 1, 2, 3, 4, 5] } };
    const known = taskEnvironment({
      allocation: assignedTo(pinned, 0, { Claims: Claims.create({ Cores: [5, 3, 0, 2, 4] }) }),
      job: pinned,
      group: shared,
      task: shared.Tasks[1] as Task,
      node: Node.create({ NodeResources }),
      region: "eu",
      sharedDir: "/a/alloc",
      taskDir: "/a/main",
      filesystem: "host",
      hostEnv: {},
    });
    expect(known.env).toMatchObject({ NOMAD_CPU_LIMIT: "8000", NOMAD_CPU_CORES: numbers });
  },
);

test("task meta overrides job meta, and is exported in its own case and in upper case", () => {
  expect(env).toMatchObject({ NOMAD_META_owner: "ops", NOMAD_META_OWNER: "ops", NOMAD_META_LOG_LEVEL: "debug" });
});

test("a task's env is interpolated and takes precedence; the agent's credentials are left out", () => {
  expect(env).toMatchObject({ GREETING: "from main on linux in dc1", NOMAD_DC: "mine", PATH: "/own", HOME: "/root" });
  expect(env.FROM_TEMPLATE).toBe("yes");
  expect(env.VAULT_TOKEN).toBeUndefined();
  expect(env.NODE_COMPILE_CACHE).toBeUndefined();
});

const AGENT_ENV = { PATH: "/bin", LC_ALL: "C", APP_A: "1", GITHUB_TOKEN: "2", AWS_SESSION_TOKEN: "3" };

test.each<[ClientOptions, string]>([
  [{}, "PATH LC_ALL"],
  [{ "env.allowlist": "APP_*, AWS_SESSION_TOKEN" }, "PATH LC_ALL APP_A AWS_SESSION_TOKEN"],
  [{ "env.allowlist": "*" }, "PATH LC_ALL APP_A GITHUB_TOKEN"],
  [{ "env.allowlist": "*", "env.denylist": "GITHUB_TOKEN,LC_ALL" }, "PATH APP_A AWS_SESSION_TOKEN"],
  [{ "env.allowlist": "APP_A", "env.blacklist": "APP_A" }, "PATH LC_ALL"],
])("with the options %j, tasks inherit %s", (options, names) => {
  expect(Object.keys(inheritedVariables(AGENT_ENV, envRulesOf(options, false))).join(" ")).toBe(names);
});

test("no list passes on Steppe's own secrets", () => {
  const names = `STEPPE_LOCAL_CONFIG STEPPE_HUB_SECRET STEPPE_IMPORT_TOKEN NOMAD_TOKEN NOMAD_HTTP_AUTH VAULT_TOKEN
    CONSUL_HTTP_TOKEN OTEL_EXPORTER_OTLP_HEADERS OTEL_EXPORTER_OTLP_TRACES_HEADERS`.split(/\s+/);
  const secrets = { ...Object.fromEntries(names.map((name) => [name, "x"])), NOMAD_ADDR: "http://ann:x@host" };
  const others = { OTEL_SERVICE_NAME: "a", VAULT_ADDR: "https://vault:8200", APP_TOKEN: "b" };
  for (const rules of [envRulesOf({}, true), { allowlist: ["*", ...names], denylist: [] }]) {
    expect(inheritedVariables({ ...secrets, ...others }, rules)).toEqual(others);
  }
});

test("a block's values refer to each other in any order, and a cycle ends", () => {
  const block = { A: "${B}/a", B: "${PATH}/b", PATH: "${PATH}:/opt", X: "${Y}x", Y: "${X}y" };
  const resolved = { A: "/bin:/opt/b/a", B: "/bin:/opt/b", PATH: "/bin:/opt", X: "${X}yx", Y: "${X}y" };
  expect(interpolateBlock(block, {}, { PATH: "/bin" })).toEqual(resolved);
});

test("a long chain of values that double exhausts neither the stack nor the memory", () => {
  const name = (n: number) => `V${String(n).padStart(5, "0")}`;
  const block = Object.fromEntries(Array.from({ length: 20_000 }, (_, n) => [name(n), `\${${name(n + 1)}}`.repeat(8)]));
  const total = Object.values(interpolateBlock(block, {})).reduce((sum, value) => sum + value.length, 0);
  expect(total).toBeLessThan(8 * 2 ** 20);
});

const LOOP = `%{ for a in jsondecode("[${"1,".repeat(999)}1]") }`;

test.each([
  ["loops too long", `${LOOP.repeat(4)}x${"%{ endfor }".repeat(4)}`],
  ["nests directives too deeply", "%{ if true }".repeat(20_000)],
  ["nests strings too deeply", '${"'.repeat(20_000)],
])("a config template that %s is passed on unevaluated", (_, command) => {
  const task = Task.create({ Config: { command }, InterpolatesAsNomad: true });
  expect(taskConfig(task, { env, variables })).toEqual({ command });
});

test("interpolation reaches into lists and objects, and leaves unknown variables as they are", () => {
  const config = {
    args: ["${meta.rack}", "${env.HOME}", "${nobody.knows}", 5],
    nested: { "${NOMAD_GROUP_NAME}": "${NOMAD_ALLOC_NAME}" },
  };
  expect(taskConfig(Task.create({ Config: config }), { env, variables })).toEqual({
    args: ["r1", "/root", "${nobody.knows}", 5],
    nested: { web: "example.web[3]" },
  });
});
