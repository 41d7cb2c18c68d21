import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { ProcessLinks } from "./process-links.ts";

const folder = mkdtempSync(join(tmpdir(), 'steppe "listeners" & 100% '));
const client = join(folder, "client.cjs");
writeFileSync(client, `require("net").connect(process.argv[2], "127.0.0.1").pipe(process.stdout)`);
/** A server that sends data before the client does, like NATS. */
const server: Server = createServer((socket) => socket.end("hello")).listen(0, "127.0.0.1");
await once(server, "listening");
const target = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };

afterAll(() => {
  server.close();
  removeTreeSync(folder);
});

/** A network in which only callers known to be in `us` reach the proxy listener. */
async function isolated(port = 0) {
  const proxy = new ProcessLinks(join(folder, "listeners"));
  onTestFinished(() => proxy.close());
  const listener = await proxy.open("us/nats-1", port);
  listener.forwardTo(target);
  proxy.setRules([{ from: "*", to: "us", quality: "cut" }]);
  return { proxy, port: listener.port, env: await proxy.environment("us/server-1", {}) };
}

async function node(env: NodeJS.ProcessEnv, ...args: readonly unknown[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args.map(String), { env })).stdout;
}

test("an agent and its forks identify themselves to the proxy, even after the proxy is replaced", async () => {
  const { proxy, port, env } = await isolated();
  const parent = join(folder, "parent.cjs");
  writeFileSync(parent, `require("child_process").fork(__dirname + "/client.cjs", ["${port}"], { execArgv: [] })`);
  expect(await node(env, parent)).toBe("hello");
  proxy.close();
  await isolated(port);
  expect(await node(env, client, port)).toBe("hello");
});

test("a cut affects neither programs outside the cluster nor an agent's unproxied connections", async () => {
  const { proxy, port, env } = await isolated();
  proxy.setRules([{ from: "us/server-1", to: "*", quality: "cut" }]);
  expect([await node({}, client, port), await node(env, client, target.port)]).toEqual(["hello", "hello"]);
});

test.each([undefined, "--no-warnings"])("tasks inherit NODE_OPTIONS as the user gave it: %s", async (NODE_OPTIONS) => {
  const env = await new ProcessLinks(folder).environment("us/client-1", { NODE_OPTIONS });
  expect(await node(env, "-p", "process.env.NODE_OPTIONS")).toBe(`${NODE_OPTIONS}\n`);
});
