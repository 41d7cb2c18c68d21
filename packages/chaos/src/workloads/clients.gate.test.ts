// Clients that are real processes, called one operation at a time.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { shellQuote } from "@steppe/model/text";
import { expect, onTestFinished, test } from "vitest";
import { FakeCluster } from "../run/testing/fake-cluster.ts";
import type { Workload } from "../schema/scenario.ts";
import { DETAIL_MAX } from "../target/output.ts";
import { Programs } from "../target/programs.ts";
import type { Instance } from "../target/services.ts";
import { createClient } from "./clients.ts";
import type { ClientContext } from "./context.ts";

const addresses = ["a:1", "b:2"];
const INSTANCE: Instance = { address: "a:1", host: "a", port: 1, region: "us", node: undefined, addresses };

function clientOf(workload: Partial<Workload>) {
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const context = { programs: new Programs(new FakeCluster()), signal: over.signal } as ClientContext;
  const client = createClient({ name: "w", model: "register", ...workload }, { region: "us" }, context);
  const read = () => client.call({ op: "read" }, INSTANCE, over.signal);
  return { client, read, error: () => read().then(String, ({ message }: Error) => message) };
}

const node = (script: string): string => `"${process.execPath}" -e ${shellQuote(script)}`;
/** A long-lived client whose reads return the value of `result`. */
const replying = (result: string): string =>
  node(`process.stdin.on("data", (line) => {
    const request = JSON.parse(line);
    console.log(JSON.stringify({ id: request.id, outcome: "ok", result: ${result} }));
  })`);

test("every kind of client gets the addresses of all instances", async () => {
  expect(await clientOf({ read: "echo $STEPPE_ADDRS" }).read()).toBe("a:1,b:2");
  expect(await clientOf({ client: replying("request.addresses") }).read()).toEqual(addresses);
  expect(await clientOf({ read: (session) => session.addresses.join() }).read()).toBe("a:1,b:2");
});

test.each(["read", "client"])("the error of a %s keeps the start and the end of its output", async (kind) => {
  const thrown = await clientOf({ [kind]: node('throw new Error(["not", "primary"].join(" "))') }).error();
  const long = await clientOf({ [kind]: "{ echo first; yes é€ | head -n 99999; echo last; } >&2; exit 3" }).error();

  expect(thrown).toContain("Error: not primary");
  expect(long).toMatch(/^exit code 3: first [é€ ]+…[é€ ]+ last$/);
  expect(long.length).toBeLessThanOrEqual(DETAIL_MAX);
});

test.each(["read", "client"])("the standard error of a %s is kept across processes, within a bound", async (kind) => {
  const { client, error } = clientOf({ [kind]: "{ echo first; seq 99999; echo last; } >&2; exit 1" });
  await error();
  await error();

  expect(client.stderr).toMatch(/^first\n1\n[\d\n]+…[\d\n]+\nlast\n$/);
  expect(client.stderr.length).toBeLessThan(33 * 1024);
});

test("a reply may contain Unicode line and paragraph separators", async () => {
  expect(await clientOf({ client: replying(String.raw`"a\u2028b\u2029"`) }).read()).toBe("a\u2028b\u2029");
});

test("only spaces and a leading byte order mark are dropped from a value", async () => {
  const read = String.raw`printf '\357\273\277v1\r\n v2\t\nv3\302\240\n\357\273\277v4\n'`;

  expect(await clientOf({ model: "set", read }).read()).toEqual(["v1", "v2", "v3\u00a0", "\ufeffv4"]);
  expect(await clientOf({ read: String.raw`printf 'v1\351'` }).read()).toBe(String.raw`v1\xe9`);
});

test("UTF-16 is recognisable in a message", async () => {
  const print = String.raw`printf '\377\376n\000o\000'`;

  expect(await clientOf({ read: `${print}; exit 1` }).error()).toBe(String.raw`exit code 1: \xff\xfen\x00o\x00`);
  expect(await clientOf({ client: print }).error()).toContain(String.raw`printed: \xff\xfen\x00o\x00`);
});

test("huge client output does not exhaust a small heap", async () => {
  const script = `
    import { Programs } from "${import.meta.dirname}/../target/programs.ts";
    import { createClient } from "${import.meta.dirname}/clients.ts";
    const flood = (bytes) => "yes ab | head -c " + bytes;
    const { signal } = new AbortController();
    const context = { programs: new Programs({ parts: [] }), signal };
    for (const workload of [{ read: flood(3e8) }, { client: "head -c 300000000 /dev/zero" }, { read: flood(3e6) }]) {
      const client = createClient({ model: "set", ...workload }, { region: "us" }, context);
      console.log(await client.call({ op: "read" }, undefined, signal).then((it) => it.length, (it) => it.message));
    }`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--max-old-space-size=256", "-e", script]);

  expect(stdout).toMatch(/^(it printed more than \d MB\n){2}1000000\n$/);
});
