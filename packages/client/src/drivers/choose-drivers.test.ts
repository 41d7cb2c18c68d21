import { expect, test } from "vitest";
import { chooseDrivers } from "./choose-drivers.ts";

const DEV = { dev: true, hasAccessControl: false };
const PLAIN = { dev: false, hasAccessControl: false };
const names = (...given: Parameters<typeof chooseDrivers>) => chooseDrivers(...given).drivers;

test("drivers are enabled by default, with warnings outside -dev", () => {
  expect(names({}, {}, DEV)).toEqual(["docker", "podman", "exec", "java", "raw_exec", "mock_driver"]);
  expect(chooseDrivers({}, {}, DEV).warnings).toEqual([]);
  const { drivers, warnings } = chooseDrivers({}, {}, PLAIN);
  expect(drivers).toContain("raw_exec");
  expect(warnings).toEqual([
    expect.stringContaining("driver raw_exec is enabled by default"),
    expect.stringContaining("mock_driver"),
  ]);
});

test("drivers are enabled and disabled by plugin blocks, options and lists", () => {
  const configured = { raw_exec: { enabled: false }, mock_driver: { enabled: "true" } };
  expect(chooseDrivers(configured, {}, PLAIN)).toMatchObject({
    drivers: ["docker", "exec", "java", "mock_driver"],
    warnings: [],
  });
  expect(names({}, { "driver.raw_exec.enable": "0" }, DEV)).not.toContain("raw_exec");
  expect(names({}, { "driver.allowlist": "docker, raw_exec" }, DEV)).toEqual(["docker", "raw_exec"]);
  expect(names({}, { "driver.blacklist": "docker,podman,exec,java" }, DEV)).toEqual(["raw_exec", "mock_driver"]);
});

test("an unknown driver option is rejected, and an unknown driver gets a warning", () => {
  expect(() => chooseDrivers({ docker: { volume: {} } }, {}, PLAIN)).toThrow('plugin docker has no option "volume"');
  expect(chooseDrivers({ qemu: {} }, {}, DEV).warnings).toEqual(['unknown driver "qemu" is ignored']);
});

test("with ACLs, drivers that run tasks as the agent's user must be enabled explicitly", () => {
  const guarded = { dev: false, hasAccessControl: true };
  expect(chooseDrivers({}, {}, guarded)).toMatchObject({ drivers: ["docker", "exec", "java"], warnings: [] });
  expect(names({ raw_exec: { enabled: true } }, {}, guarded)).toContain("raw_exec");
  expect(names({ "nomad-driver-podman": {} }, {}, guarded)).toContain("podman");
});

test("a Nomad driver option that has no effect gets a warning", () => {
  const { warnings } = chooseDrivers({ exec: { no_pivot_root: true } }, {}, DEV);
  expect(warnings).toEqual(["plugin exec: no_pivot_root has no effect"]);
});
