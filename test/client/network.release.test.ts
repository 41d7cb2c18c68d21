// The client and the CLI through a forward proxy, and at an agent's limit of connections.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { Client } from "@steppe/api-client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ENVIRONMENT, NOMAD } from "../nomad-parity/systems.ts";
import { runSteppe } from "../support/steppe.ts";
import { jobFile } from "./cli-cases.ts";
import { startNginx } from "./nginx.ts";
import { type SecureAgent, startSecureAgent } from "./secure-agent.ts";
import { parameterizedJob } from "./shell-job.ts";

/** It reaches this machine's own servers, and is not loopback to Go's rules. */
const elsewhere = (address: string): string => address.replace("127.0.0.1", "0.0.0.0");

/** A forward proxy with a password. It connects only to 127.0.0.1, and `seen` has the methods that it passed on. */
async function forwardProxy(): Promise<{ url: string; seen: string[] }> {
  const seen: string[] = [];
  const login = `Basic ${btoa("me:p@ss")}`;
  const server = createServer((incoming, outgoing) => {
    const { method = "", url = "", headers } = incoming;
    if (headers["proxy-authorization"] !== login) return void outgoing.writeHead(407).end();
    seen.push(method);
    const { port, pathname, search } = new URL(url);
    const sent = request({ host: "127.0.0.1", port, method, path: pathname + search, headers }, (response) =>
      pipeline(response, outgoing.writeHead(response.statusCode ?? 0, response.headers), () => undefined),
    );
    incoming.pipe(sent).on("error", () => outgoing.destroy());
  }).listen(0, "127.0.0.1");
  server.on("connect", ({ url = "", headers }, socket) => {
    if (headers["proxy-authorization"] !== login) return void socket.end("HTTP/1.1 407 No\r\n\r\n");
    seen.push("CONNECT");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(Number(url.split(":")[1]), "127.0.0.1"), socket, () => undefined);
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { url: `http://me:p%40ss@127.0.0.1:${(server.address() as AddressInfo).port}`, seen };
}

describe.each(["Steppe", "Nomad"] as const)("against %s", (system) => {
  let agent: SecureAgent;
  beforeAll(async () => {
    agent = await startSecureAgent(system);
  });
  afterAll(() => agent?.close());

  test("the CLI takes a proxy just when Nomad's CLI does", async () => {
    const { url, seen } = await forwardProxy();
    const far = { NOMAD_ADDR: elsewhere(agent.env.NOMAD_ADDR) };
    const cases: [NodeJS.ProcessEnv, boolean][] = [
      [{ ...far, HTTPS_PROXY: url }, true],
      [{ ...far, https_proxy: url.replace("http://", "") }, true],
      [{ ...far, HTTP_PROXY: url, ALL_PROXY: url }, false],
      [{ ...far, HTTPS_PROXY: url, NO_PROXY: "a.test, 0.0.0.0/8" }, false],
      [{ ...far, HTTPS_PROXY: url, NO_PROXY: "0.0.0.0:1" }, true],
      [{ HTTPS_PROXY: url, NODE_USE_ENV_PROXY: "1" }, false],
    ];
    for (const [variables, isProxied] of cases) {
      const env = { ...ENVIRONMENT, ...agent.env, ...variables };
      await promisify(execFile)(NOMAD, ["node", "status"], { env });
      const byNomad = seen.splice(0).length > 0;
      expect(await runSteppe(["node", "status"], env)).toMatchObject({ code: 0 });
      expect([byNomad, seen.splice(0).length > 0], JSON.stringify(variables)).toEqual([isProxied, isProxied]);
    }
  });

  test("calls and `alloc exec` pass a proxy, over TLS and without", async () => {
    const { url, seen } = await forwardProxy();
    await using nginx = await startNginx(agent.env);
    await runSteppe(["job", "run", "-"], agent.env, jobFile("far"));
    for (const [address, methods] of [
      [agent.env.NOMAD_ADDR, ["CONNECT"]],
      [nginx.address, ["GET", "CONNECT"]],
    ] as const) {
      const env = { ...ENVIRONMENT, ...agent.env, NOMAD_ADDR: elsewhere(address), HTTP_PROXY: url, HTTPS_PROXY: url };
      const id = (await new Client({ env }).jobs.allocations("far"))[0]?.ID ?? "";
      expect(await runSteppe(["alloc", "exec", id, "/bin/echo", "hello"], env)).toEqual({ code: 0, output: "hello\n" });
      expect([...new Set(seen.splice(0))]).toEqual(methods);
    }
  });

  test("a proxy's refusal names it without its password, and a tunnel checks the agent's certificate", async () => {
    const { url } = await forwardProxy();
    const env = { ...agent.env, NOMAD_ADDR: elsewhere(agent.env.NOMAD_ADDR), HTTPS_PROXY: url };
    const write = (more: object) => new Client({ env: { ...env, ...more } }).jobs.dispatch("a").catch((it) => it);
    expect(await write({ HTTPS_PROXY: url.replace("p%40ss", "wrong") })).toMatchObject({
      code: "unavailable",
      message: expect.stringContaining(`the proxy ${new URL(url).host} refused the connection with status 407`),
    });
    expect(await write({ NOMAD_TLS_SERVER_NAME: "other" })).toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("altnames"),
    });
  });

  test("150 watches and 300 writes of one client stay within the agent's limit", async () => {
    const controller = new AbortController();
    onTestFinished(() => controller.abort());
    const client = new Client({ env: agent.env, retryForMs: 0 });
    await client.jobs.register({ Job: parameterizedJob("crowd") });
    const watches = Array.from({ length: 150 }, async () => {
      for await (const { Version } of client.jobs.get.watch("crowd", { signal: controller.signal }))
        if (Version) return;
    });
    await Promise.all(Array.from({ length: 300 }, (_, n) => client.variables.write(`n/${n}`, { Items: { a: "1" } })));
    await client.jobs.register({ Job: { ...parameterizedJob("crowd"), Priority: 60 } });
    await Promise.all(watches);
  });

  test("while other programs hold the agent's connections, calls and commands wait", async () => {
    const port = Number(new URL(agent.env.NOMAD_ADDR).port);
    const held: Socket[] = Array.from({ length: 120 }, () =>
      connect(port, "127.0.0.1")
        .on("error", () => undefined)
        .resume(),
    );
    await Promise.any(held.map((it) => once(it, "close")));
    // Another name, so that no idle connection of an earlier test serves it.
    const client = new Client({ env: agent.env, address: elsewhere(agent.env.NOMAD_ADDR) });
    const calls = Array.from({ length: 100 }, (_, n) => client.variables.write(`late/${n}`, { Items: { a: "1" } }));
    const command = runSteppe(["var", "put", "late/cli", "a=1"], agent.env);
    // The fault outlasts a command's start and first attempts.
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    for (const socket of held) socket.destroy();
    await Promise.all(calls);
    expect(await command).toEqual({ code: 0, output: expect.stringContaining("late/cli") });
  });
});
