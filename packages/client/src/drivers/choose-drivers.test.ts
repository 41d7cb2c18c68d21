import { expect, test } from "vitest";
import { chooseDrivers } from "./choose-drivers.ts";

const DEV = { dev: true };
const PLAIN = { dev: false };
const names = (...given: Parameters<typeof chooseDrivers>) => chooseDrivers(...given).drivers;

test("drivers that give a job the whole host are enabled by default only with -dev", () => {
  expect(names({}, {}, DEV)).toEqual(["docker", "podman", "exec", "java", "raw_exec", "mock_driver"]);
  expect(names({}, {}, PLAIN)).toEqual(["docker", "exec", "java"]);
  expect(names({}, { "driver.allowlist": "exec,raw_exec" }, PLAIN)).toEqual(["exec"]);
  expect(names({ raw_exec: { enabled: true } }, {}, PLAIN)).toContain("raw_exec");
  expect(names({ "nomad-driver-podman": {} }, {}, PLAIN)).toContain("podman");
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

test("a Nomad driver option that has no effect gets a warning", () => {
  const { warnings } = chooseDrivers({ exec: { no_pivot_root: true } }, {}, DEV);
  expect(warnings).toEqual(["plugin exec: no_pivot_root has no effect"]);
});
