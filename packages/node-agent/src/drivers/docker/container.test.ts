import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { contextOf } from "../../testing/fixtures.ts";
import type { TaskContext } from "../driver.ts";
import { readOptions } from "../read-options.ts";
import { containerOf } from "./container.ts";
import { compileDockerOptions } from "./plugin-options.ts";
import { TASK_OPTIONS } from "./task-options.ts";

let root: string;
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), "steppe-container-"));
  mkdirSync(join(root, "t/local"), { recursive: true });
  symlinkSync("/", join(root, "t/local/out"));
  symlinkSync("../..", join(root, "t/local/up"));
  symlinkSync("/usr", join(root, "t/local/usr"));
  symlinkSync("usr/../etc", join(root, "t/local/around"));
  symlinkSync("out:/x", join(root, "t/local/colon"));
  symlinkSync("/no/such/path", join(root, "t/local/dangling"));
});
afterAll(() => rmSync(root, { recursive: true }));

const http = { label: "http", value: 25_000, to: 80, hostIp: "192.0.2.1", task: "", shared: false };

function container(config: object, plugin: Record<string, unknown> = {}, fields: Partial<TaskContext> = {}) {
  const context = contextOf(join(root, "t"), { ports: [http], ...fields });
  const place = { options: compileDockerOptions(plugin), cpuTotalMhz: 4000, coreCount: 2 };
  const task = readOptions({ image: "redis:7", ...config }, TASK_OPTIONS, "config");
  return containerOf(context, task, place) as { readonly HostConfig: Readonly<Record<string, unknown>> };
}

test("a container's ports are published as the network block maps them, for TCP and UDP", () => {
  const binding = [{ HostIp: "192.0.2.1", HostPort: "25000" }];
  expect(container({ ports: ["http"] }).HostConfig.PortBindings).toEqual({ "80/tcp": binding, "80/udp": binding });
  expect(container({ ports: ["http"], network_mode: "host" }).HostConfig.PortBindings).toEqual({});
  expect(container({}).HostConfig.PortBindings).toEqual({});
  const own = { ports: [{ ...http, to: 0, task: "t" }] };
  const older = container({ port_map: [{ http: 6379 }] }, {}, own);
  expect(older).toMatchObject({ Env: ["NOMAD_PORT_http=6379"], HostConfig: { PortBindings: { "6379/tcp": binding } } });
});

test("a container's memory is a hard limit, or a reservation if memory_max is set", () => {
  const memory = (memoryMaxMb: number) =>
    container({}, {}, { resources: { cpuMhz: 1, cores: [], memoryMb: 64, memoryMaxMb } }).HostConfig;
  const mib = 2 ** 20;
  expect(memory(0)).toMatchObject({ Memory: 64 * mib, MemorySwap: 64 * mib, CpuShares: 2 });
  expect(memory(128)).toMatchObject({ Memory: 128 * mib, MemorySwap: 128 * mib, MemoryReservation: 64 * mib });
  expect(memory(-1)).toMatchObject({ Memory: 0, MemoryReservation: 64 * mib });
});

test("a container mounts its task's directories and the configured volumes", () => {
  expect(container({ volumes: ["local/conf:/etc/app:ro"] }).HostConfig.Binds).toEqual([
    `${root}/t:/alloc`,
    `${root}/t:/alloc/logs:ro`,
    `${root}/t/local:/local`,
    `${root}/t/secrets:/secrets`,
    `${root}/t/local/conf:/etc/app:ro`,
  ]);
  const anywhere = { volumes: { enabled: true } };
  expect(container({ volumes: ["/srv:/data"] }, anywhere).HostConfig.Binds).toContain("/srv:/data");
  const mount = { type: "tmpfs", target: "/tmp", tmpfs_options: [{ size: 1000 }] };
  expect(container({ mount }).HostConfig.Mounts).toMatchObject([{ Type: "tmpfs", TmpfsOptions: { SizeBytes: 1000 } }]);
});

test.each([
  [{ ports: ["htp"] }, 'Port "htp" not found, check network block'],
  [{ port_map: { http: 80 } }, "'port_map' cannot map group network ports, use 'ports' instead"],
  [{ volumes: ["/etc:/host"] }, 'volumes are not enabled; cannot mount host path: "/etc:/host"'],
  [{ volumes: ["../../x:/x"] }, 'volumes are not enabled; cannot mount host path: "../../x:/x"'],
  [{ volumes: ["local/out/etc:/x"] }, 'volumes are not enabled; cannot mount host path: "local/out/etc:/x"'],
  [{ volumes: ["local/up:/x"] }, 'volumes are not enabled; cannot mount host path: "local/up:/x"'],
  [{ volumes: ["local/dangling:/x"] }, 'volumes are not enabled; cannot mount host path: "local/dangling:/x"'],
  [{ mounts: [{ type: "volume", source: "v", target: "/v" }] }, 'volumes are not enabled; cannot mount volume: "v"'],
  [{ privileged: true }, "Docker privileged mode is disabled on this Nomad agent"],
  [{ cap_add: ["chown", "sys_admin"] }, "driver does not allow the following capabilities: sys_admin"],
  [{ pid_mode: "host" }, 'cannot apply "pid_mode" configuration'],
  [{ runtime: "own" }, 'requested runtime "own" is not allowed'],
  [{ imagee: "x" }, 'config has no option "imagee"'],
  [{ mount: [{ typ: "bind" }] }, 'config.mount has no option "typ"'],
  [{ force_pull: "perhaps" }, 'config.force_pull must be true or false, not "perhaps"'],
])("the container config %j is rejected with the reason", (config, message) => {
  expect(() => container(config)).toThrow(message);
});

test("the engine gets the source that the agent checked, not a link that the kernel follows to the host", () => {
  expect(container({ volumes: ["local/around:/x"] }).HostConfig.Binds).toContain(`${root}/t/local/etc:/x`);
  expect(() => container({ volumes: ["local/colon:ro"] })).toThrow("has a colon");
});

test("directories with a colon in their path are not given to the engine as binds, which it splits there", () => {
  const taskDir = join(root, "a:b");
  mkdirSync(join(taskDir, "local"), { recursive: true });
  const { Binds, Mounts } = container({ volumes: ["local/conf:/etc/app:ro"] }, {}, contextOf(taskDir, {})).HostConfig;
  expect(Binds).toEqual([]);
  expect(Mounts).toContainEqual({ Type: "bind", Source: `${taskDir}/local`, Target: "/local", ReadOnly: false });
  expect(Mounts).toContainEqual({ Type: "bind", Source: `${taskDir}/local/conf`, Target: "/etc/app", ReadOnly: true });
});

test("a task gets the host's devices only where it may mount the host's paths", () => {
  const disk = { devices: [{ host_path: "/dev/sda" }] };
  expect(() => container(disk)).toThrow("devices need volumes { enabled = true }");
  expect(container(disk, { volumes: { enabled: true } }).HostConfig.Devices).toHaveLength(1);
});

test("the error about a seccomp profile does not quote the file", () => {
  writeFileSync(join(root, "agent.hcl"), "hunter2");
  const config = { security_opt: [`seccomp=${root}/agent.hcl`] };
  expect(() => container(config)).toThrow(/failed: it is not valid JSON$/);
});
