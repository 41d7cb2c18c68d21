import { expect, test } from "vitest";
import { readArguments } from "../../command-line.ts";
import { checkUpFlags, composeOptionsOf, conflicts, UP_FLAGS } from "./up-flags.ts";

const flags = (line: string) => readArguments(line.split(" "), UP_FLAGS)[0];

test.each([
  ["-docker-jobs", "requires -docker"],
  ["-disk-size 1GB", "requires -docker"],
  ["-docker -disk-size big", "such as 256MB"],
  ["-http-port 70000", "from 0 to 65535"],
  ["-nats-nodes 2", "0, 1 or 3"],
  ["-network-interface none0", /no network interface "none0" .*: choose from .*\(127\.0\.0\.1\)/],
  ["-network-interface ::1", "with an IPv4 address"],
  ["-network-interface 127.0.0.1 -docker", "cannot be used with -docker"],
  ["-regions us,us", "unique names"],
])("%s is refused", (line, message) => {
  expect(() => checkUpFlags(flags(line))).toThrow(message);
});

test.each([
  ["-regions eu", { httpPort: 4646, rpcPort: 4647 }],
  ["-regions eu -http-port 7000", { httpPort: 7000 }],
  ["-regions eu -docker", { httpPort: 5646 }],
  ["-regions eu -docker -http-port 7000", { httpPort: 7000 }],
])("%s serves on %j", (line, ports) => {
  expect(checkUpFlags(flags(line)).regions).toEqual([{ name: "eu", ...ports }]);
});

test("only flags that are given and differ conflict with a stopped cluster", () => {
  const settings = { regions: "us,eu", clients: "1", acl: "true", "disk-size": "1024MB" };
  expect(conflicts(flags("-regions us,eu -disk-size 1GB"), settings)).toEqual([]);
  expect(conflicts(flags("-clients 0 -acl=false"), settings)).toEqual([
    "-clients is 1, not 0",
    "-acl is true, not false",
  ]);
});

test("a path in -compose-mounts may contain commas", () => {
  const { composeMounts } = composeOptionsOf(
    flags("-compose-mounts empty,./a,b=copy,./c=shared -compose-mounts ./d,=copy"),
  );
  expect(composeMounts).toEqual({ "*": "empty", "./a,b": "copy", "./c": "shared", "./d,": "copy" });
});
