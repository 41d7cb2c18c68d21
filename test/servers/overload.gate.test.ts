// More requests than a server has room for. Nothing here depends on how fast they are served: blocking queries stay
// open, and a small heap makes the room small.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { ok } from "../support/leader.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { simulateNodesAt } from "../support/simulate-nodes.ts";

const BLOCKING = "/v1/jobs?index=1000000";
const PER_CONNECTION = 128;
const REFUSAL = {
  status: 429,
  text: expect.stringContaining("overloaded"),
  headers: { "retry-after": "1", "steppe-error-code": "overloaded" },
};

const machines = new Machines();
let us: Machine;
let eu: Machine;

beforeAll(async () => {
  us = await start("us", 1024);
  eu = await start("eu", 192);
  await ok("PUT", `${us.http}/v1/agent/join?address=127.0.0.1:${eu.ports.rpc}`);
  await eventually(() => ok("GET", `${us.http}/v1/jobs?region=eu`));
});
afterAll(() => machines[Symbol.asyncDispose]());

async function start(region: string, heapMb: number): Promise<Machine> {
  const machine = await machines.add(region);
  machine.configure(region, 1, [], "limits { http_max_conns_per_client = 0 }\nfederation { follow = [] }");
  machines.env.NODE_OPTIONS = `--max-old-space-size=${heapMb}`;
  await machine.start();
  return machine;
}

function open({ ports }: Machine): Socket {
  const socket = connect(ports.http, "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  return socket;
}

function pipeline(machine: Machine, path: string, count: number): Socket {
  const socket = open(machine);
  socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`.repeat(count));
  return socket;
}

async function gauge({ http }: Machine, name: string, labels = {}): Promise<number> {
  const { Gauges } = await ok<Json>("GET", `${http}/v1/metrics`);
  const matches = ({ Name, Labels }: Json) =>
    Name === name && Object.entries(labels).every(([k, v]) => Labels[k] === v);
  return Gauges.find(matches)?.Value;
}

const noneBlocks = () => eventually(async () => expect(await gauge(eu, "steppe.blocking_queries")).toBe(0));

test("40,000 blocking queries on one connection are refused by name, and the server lives", async () => {
  const count = 40_000;
  const socket = pipeline(eu, BLOCKING, count);
  const texts: string[] = [];
  socket.setEncoding("latin1").on("data", (text: string) => texts.push(text));

  const responses = () => texts.join("").split("HTTP/1.1 ").slice(1);
  await until("the queries are answered", () => socket.destroyed || responses().length >= count - PER_CONNECTION);

  expect(socket.destroyed).toBe(false);
  const isRefusal = (text: string) => /^429 .*Retry-After: 1\r\n.*overloaded/s.test(text);
  expect(
    responses()
      .slice(0, -1)
      .find((it) => !isRefusal(it)),
  ).toBeUndefined();
  expect(await gauge(eu, "steppe.overload.refusals", { limit: "connection" })).toBeGreaterThan(
    count - 2 * PER_CONNECTION,
  );
  socket.destroy();
  await noneBlocks();
});

test("a server that is full of blocking queries refuses more, also through another region, and serves all else", async () => {
  const sockets: Socket[] = [];
  const fill = async (machine: Machine, path: string) => {
    for (;;) {
      sockets.push(pipeline(machine, path, 100));
      const answer = await call("GET", `${machine.http}${path}&wait=1ms`);
      if (answer.status !== 200) return answer;
    }
  };

  expect(await fill(us, `${BLOCKING}&region=eu`)).toMatchObject(REFUSAL);
  expect(await fill(eu, BLOCKING)).toMatchObject(REFUSAL);

  expect(await gauge(eu, "steppe.overload.refusals", { limit: "requests" })).toBeGreaterThan(0);
  const nodes = await simulateNodesAt([`127.0.0.1:${eu.ports.rpc}`], 1);
  onTestFinished(() => nodes.kill());
  await ok("GET", `${eu.http}/v1/agent/health`);
  await ok("PUT", `${us.http}/v1/var/served?region=eu`, { Items: { a: "b" } });
  await ok("GET", `${eu.http}/v1/var/served`);
  for (const socket of sockets) socket.destroy();
  await noneBlocks();
  await ok("GET", `${us.http}${BLOCKING}&region=eu&wait=1ms`);
});

test("writes whose callers have gone are not applied, and a retry with the same key is", async () => {
  const body = (id: string) => ({ Job: mockTaskJob(id, { count: 0 }) });
  {
    using _ = us.hang();
    const sent = Array.from({ length: 20 }, async (_, n) => {
      const [socket, text] = [open(us), JSON.stringify(body(`gone-${n}`))];
      const head = `Host: localhost\r\nIdempotency-Key: key-${n}\r\nContent-Length: ${text.length}`;
      await once(socket.end(`PUT /v1/jobs HTTP/1.1\r\n${head}\r\n\r\n${text}`), "finish");
    });
    await Promise.all(sent);
  }

  const retry = () => call("PUT", `${us.http}/v1/jobs`, body("gone-0"), { headers: { "Idempotency-Key": "key-0" } });
  const first = await retry();

  expect(first.status).toBe(200);
  expect((await retry()).body).toEqual(first.body);
  await eventually(async () => expect(await gauge(us, "steppe.requests.open")).toBe(1));
  expect((await ok<Json[]>("GET", `${us.http}/v1/jobs`)).map(({ ID }) => ID)).toEqual(["gone-0"]);
});
