import { expect, test } from "vitest";
import { chooseDrivers, type PluginBlocks } from "./choose-drivers.ts";
import type { ClientOptions } from "./client-options.ts";
import { compileDockerOptions } from "./docker/plugin-options.ts";

const [DEV, PLAIN] = [true, false];
type Given = [blocks: PluginBlocks, options: ClientOptions, dev: boolean];
const choose = (...given: Given) => chooseDrivers(...given, (path, message) => expect.fail(`${path} ${message}`));
const names = (...given: Given) => choose(...given).drivers;
const docker = (...given: Given) => compileDockerOptions(choose(...given).driverOptions.docker ?? {});

test("drivers that give a job the whole host are enabled by default only with -dev", () => {
  expect(names({}, {}, DEV)).toEqual(["docker", "podman", "exec", "java", "raw_exec", "mock_driver"]);
  expect(names({}, {}, PLAIN)).toEqual(["docker", "exec", "java"]);
  expect(names({}, { "driver.allowlist": "exec,raw_exec" }, PLAIN)).toEqual(["exec"]);
  expect(names({ raw_exec: { enabled: true } }, {}, PLAIN)).toContain("raw_exec");
  expect(names({ "nomad-driver-podman": {} }, {}, PLAIN)).toContain("podman");
});

test("drivers are enabled and disabled by plugin blocks, options and lists", () => {
  const configured = { raw_exec: { enabled: false }, mock_driver: { enabled: "true" } };
  const older = { "driver.raw_exec.enable": "1" };
  expect(names(configured, older, PLAIN)).toEqual(["docker", "exec", "java", "mock_driver"]);
  expect(names({}, { "driver.raw_exec.enable": "0" }, DEV)).not.toContain("raw_exec");
  expect(names({}, { "driver.allowlist": "docker, raw_exec, qemu" }, DEV)).toEqual(["docker", "raw_exec"]);
  const both = { "driver.blacklist": "docker,podman", "driver.denylist": "exec,java" };
  expect(names({}, both, DEV)).toEqual(["raw_exec", "mock_driver"]);
});

test("Docker's older options take effect, over the defaults of -dev and under the plugin block", () => {
  const older = {
    "docker.volumes.enabled": "false",
    "docker.cleanup.image": "false",
    "docker.auth.config": "/etc/auth.json",
    "docker.caps.whitelist": "chown, kill",
    "docker.endpoint": "unix:///older",
  };
  const gc = [{ container: false, dangling_containers: [{ creation_grace: "1h" }] }];
  expect(docker({ docker: { endpoint: "unix:///newer", gc } }, older, DEV)).toMatchObject({
    endpoint: "unix:///newer",
    volumes: { enabled: false },
    gc: { images: false, containers: false, dangling: { graceMs: 3_600_000 } },
    auth: { config: "/etc/auth.json" },
    allowCaps: ["CHOWN", "KILL"],
  });
  expect(docker({}, { "fingerprint.blacklist": "env_aws,env_gce" }, DEV).volumes.enabled).toBe(true);
});

test.each<[PluginBlocks, ClientOptions, string]>([
  [{ docker: { volume: {} } }, {}, 'plugin.docker is invalid: config has no option "volume"; did you mean "volumes"?'],
  [{ exec: { allow_cap: [] } }, { "driver.denylist": "exec" }, 'did you mean "allow_caps"?'],
  [{ "raw-exec": {} }, {}, 'did you mean "raw_exec"?'],
  [{ qemu: {} }, {}, "plugin.qemu is not a built-in driver, and Steppe loads no other plugin; remove the block"],
  [{ exec: { no_pivot_root: true } }, {}, "plugin.exec is invalid: no_pivot_root is not supported"],
  [{ exec: { denied_host_uids: "root" } }, {}, "denied_host_uids must be a list of IDs"],
  [{ podman: { recover_stopped: true } }, {}, "recover_stopped is not supported"],
  [{ raw_exec: { enforce_limits: true } }, { "driver.raw_exec.no_cgroups": "1" }, "enforce_limits needs cgroups"],
  [{}, { "env.denylst": "A" }, 'client.options.env.denylst is unknown; did you mean "env.denylist"?'],
  [{}, { "driver.exec.enable": "0" }, "turn the driver off with driver.denylist"],
  [{}, { "docker.cleanup.image.delay": "soon" }, "client.options.docker.cleanup.image.delay is invalid"],
  [{}, { "driver.denylist": "dokcer" }, 'unknown driver "dokcer"; did you mean "docker"?'],
  [{}, { "driver.raw_exec.enable": "no" }, 'must be true or false, not "no"'],
  [{}, { "user.blacklist": "root,ubuntu" }, "set denied_host_uids"],
  [{}, { "fingerprint.denylist": "env_aws,cni" }, 'cannot turn off "cni"'],
])("%j with the options %j is refused: %s", (blocks, options, message) => {
  expect(() => choose(blocks, options, DEV)).toThrow(message);
});
