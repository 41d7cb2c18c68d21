import { describe, expect, test } from "vitest";
import { AGENT_FLAGS, connect } from "./api/connection.ts";
import { readArguments, UsageError } from "./command-line.ts";
import { findCommand } from "./commands.ts";
import { secondsOf } from "./duration.ts";
import { flag } from "./flag.ts";

const FLAGS = {
  json: flag.switch("As JSON."),
  t: flag.text("TEXT", "A template."),
  diff: flag.toggle("Differences."),
  var: flag.texts("K=V", "A variable."),
  n: flag.number("N", "Lines."),
  group: flag.list("NAME", "Groups."),
};

describe("a command line", () => {
  test.each([
    [["-json", "web", "-t", "x"], { json: true, t: "x" }, ["web"]],
    [["--json=true", "-t=true"], { json: true, t: "true" }, []],
    [["-var", "a=1,2", "-var=b=3"], { var: ["a=1,2", "b=3"] }, []],
    [["-group", "a,b", "-group", "c", "-"], { group: ["a", "b", "c"] }, ["-"]],
    [["-n", "3", "web"], { n: 3, diff: undefined }, ["web"]],
    [["-json=false", "-diff=f", "-t", "-x"], { json: false, diff: false, t: "-x" }, []],
    [["--", "-json"], { json: false }, ["-json"]],
  ])("%j is parsed", (args, flags, names) => {
    const [read, rest] = readArguments(args, FLAGS);
    expect(read).toMatchObject(flags);
    expect(rest).toEqual(names);
  });

  test.each([[["-nope"]], [["-json=maybe"]], [["-n", "many"]], [["-t"]], [["-constructor"]]])(
    "%j is rejected",
    (args) => {
      expect(() => readArguments(args, FLAGS)).toThrow(UsageError);
    },
  );

  test.each([
    ["1h30m", 5400],
    ["0.5s", 0.5],
    ["250ms", 0.25],
    ["30", 30],
    ["1m30", 90],
  ])("duration %s means %d s", (text, seconds) => expect(secondsOf("wait", text)).toBe(seconds));

  test.each(["", "1d", "soon", "-1s"])("duration %j is rejected", (text) => {
    expect(() => secondsOf("wait", text)).toThrow(UsageError);
  });

  test("with flagsFirst is left unparsed from the first positional argument on", () => {
    const args = ["-json", "-t", "x", "-n=3", "alloc", "ls", "-l"];
    expect(readArguments(args, FLAGS, { flagsFirst: true })[1]).toEqual(["alloc", "ls", "-l"]);
  });
});

describe("a command", () => {
  test.each([
    [["job", "run", "a"], "job run", ["a"]],
    [["run", "a"], "job run", ["a"]],
    [["acl", "token", "create"], "acl token create", []],
    [["node-status"], "node status", []],
    [["agent", "-dev"], "agent", ["-dev"]],
  ])("typed as %j resolves to %s", (args, name, rest) => {
    expect(findCommand(args)).toMatchObject({ name, rest });
  });

  test.each([[["job"]], [["__proto__"]], [["constructor"]], [[]]])("is not found for %j", (args) => {
    expect(findCommand(args)).toBeUndefined();
  });
});

describe("an agent's address", () => {
  const [flags] = readArguments([], AGENT_FLAGS);

  test("comes from the environment, unless a flag overrides it", () => {
    const env = { NOMAD_ADDR: "http://10.0.0.1:4646", NOMAD_REGION: "eu", NOMAD_TOKEN: "s" };
    expect(connect(flags, env).connection).toMatchObject({ address: env.NOMAD_ADDR, region: "eu", token: "s" });
    expect(connect({ ...flags, address: "[::1]:5" }, env).connection.upgrade("/v1")[0]).toBe("http://[::1]:5/v1");
  });

  test("may be a Unix socket or an HTTPS URL", () => {
    expect(connect(flags, { NOMAD_ADDR: "unix:///run/steppe.sock" }).connection.address).toBe(
      "unix:///run/steppe.sock",
    );
    const { upgrade } = connect(flags, { NOMAD_ADDR: "https://a", NOMAD_SKIP_VERIFY: "true" }).connection;
    expect(upgrade("/")).toMatchObject(["https://a/", { host: "a", port: "443", rejectUnauthorized: false }]);
  });
});
