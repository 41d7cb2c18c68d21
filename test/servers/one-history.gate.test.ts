// Servers that are configured for the same region but follow different logs.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { startAgent, startSteppe } from "../support/steppe.ts";

const folder = await mkdtemp(join(tmpdir(), "steppe-one-history-"));
afterAll(() => rm(folder, { recursive: true, force: true }));

async function configure(name: string, server: object, more: object = {}): Promise<string> {
  const file = join(folder, `${name}.json`);
  const base = { name, region: "eu", data_dir: join(folder, name), bind_addr: "127.0.0.1", ports: { http: 0, rpc: 0 } };
  await writeFile(file, JSON.stringify({ ...base, server: { enabled: true, ...server }, ...more }));
  return file;
}

async function start(name: string, server: object, more: object = {}) {
  const agent = await startAgent("-config", await configure(name, server, more));
  onTestFinished(() => agent.process.kill());
  const get = async (path: string) => (await call("GET", `${agent.http}${path}`)).body;
  return { ...agent, get, rpc: `127.0.0.1:${(await get("/v1/agent/self")).member.Port}` };
}

async function expectRefusal(file: string, remedy: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  const process = await startSteppe(["agent", "-config", file], env);
  onTestFinished(() => process.kill());
  await process.ended;
  expect(JSON.stringify(process.lines)).toContain(remedy);
  expect(process.child.exitCode).toBe(1);
}

test("with bootstrap_expect but no nats-server, a new server refuses every start, and one with data serves", async () => {
  const file = await configure("lone", { bootstrap_expect: 3 });
  const without = { NATS_SERVER: "" };
  for (let n = 0; n < 2; n++) await expectRefusal(file, "needs nats-server, or a nats block", without);
  await (await start("lone", { bootstrap_expect: 1 })).process.stop();
  const process = await startSteppe(["agent", "-config", await configure("lone", { bootstrap_expect: 3 })], without);
  onTestFinished(() => process.kill());
  for (const text of [
    "agent started",
    "cannot move to a replicated log; this server continues alone on its embedded log",
  ]) {
    await process.line(({ msg }) => msg === text);
  }
});

test.each(["journal", "log"])(
  "three replicas on one NATS server are refused, with durability %s",
  async (durability) => {
    await using nats = await startNats();
    const file = await configure(durability, { durability }, { nats: { servers: [nats.url], replicas: 3 } });
    await expectRefusal(file, "set nats.replicas = 1");
  },
);

test("servers of one region on different logs do not become peers, and another region uses only one of them", async () => {
  await using first = await startNats();
  await using second = await startNats();
  const a = await start("a", {}, { nats: { servers: [first.url] } });
  const joined = { join: [a.rpc] };
  const [b, c, us] = await Promise.all([
    start("b", joined, { nats: { servers: [second.url] } }),
    start("c", joined),
    start("s", joined, { region: "us" }),
  ]);
  for (const { process } of [a, us]) {
    for (const name of ["b.eu", "c.eu"])
      await process.line(({ msg }) => msg.startsWith(`server ${name} is configured for region`));
  }
  for (const { get, rpc } of [a, b, c]) expect(await get("/v1/status/peers")).toEqual([rpc]);
  expect(await us.get("/v1/status/peers?region=eu")).toEqual([a.rpc]);
  expect((await us.get("/v1/agent/members")).Members.map(({ Name }: Json) => Name)).toEqual(["s.us", "a.eu"]);
  const { body } = await call("PUT", `${c.http}/v1/agent/join?address=${a.rpc}`);
  expect(body).toEqual({ num_joined: 0, error: expect.stringContaining("follows a different log") });

  await a.process.stop();
  await eventually("eu is missing", async () => expect(await us.get("/v1/regions")).toEqual(["us"]));
  expect(await call("GET", `${us.http}/v1/jobs?region=eu`)).toMatchObject({ status: 500, text: "No path to region" });
});
