import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { LinkProxy, type ProxyListener } from "./proxy.ts";
import type { Rule } from "./rules.ts";

const CUT: Rule = { from: "us", to: "eu", quality: "cut" };
const CUT_BACK: Rule = { from: "eu", to: "us", quality: "cut" };

function slow(from: string, to: string, latencyMs: number): Rule {
  return { from, to, quality: { latencyMs, loss: 0, rate: 50e6 } };
}

/** Sets up a link proxy in front of an echo server. The test connects as `us/server-1`. */
async function echo() {
  const proxy = new LinkProxy("127.0.0.1", () => "us/server-1");
  const server = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const [listener, other] = [await proxy.open("eu/server-1"), await proxy.open("ap/server-1")];
  for (const it of [listener, other]) it.forwardTo(target);
  onTestFinished(() => {
    proxy.close();
    server.close();
  });
  /** Both ends of a new connection to `eu/server-1`. */
  const pair = async () => {
    const [near, [far]] = await Promise.all([join(listener), once(server, "connection")]);
    return [near.resume(), far as Socket] as const;
  };
  /**
   * Makes a round trip on a new connection. All sockets share one event loop, so earlier data then has arrived or is
   * lost.
   */
  const settle = async () => roundTrip(await join(other));
  return { proxy, listener, target, pair, settle };
}

async function join({ port }: ProxyListener): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  return socket;
}

async function roundTrip(socket: Socket): Promise<number> {
  const begun = performance.now();
  socket.write("hello");
  await once(socket, "data");
  return performance.now() - begun;
}

test.each([
  ["alone", [CUT]],
  ["before a slow rule", [CUT, slow("us", "eu", 0)]],
  ["after a slow rule", [slow("us", "eu", 0), CUT]],
])("a cut %s drops all data, and healing resets the connections that lost bytes", async (_, rules) => {
  const { proxy, listener, pair, settle } = await echo();
  const [[old], [idle]] = [await pair(), await pair()];
  proxy.setRules(rules);
  const sockets = [old, await join(listener)];
  const heard = sockets.map((socket) => text(socket));
  for (const socket of sockets) socket.write("lost");
  await settle();
  expect(sockets.map(({ readable }) => readable)).toEqual([true, true]);
  proxy.setRules([]);
  expect(await Promise.all(heard)).toEqual(["", ""]);
  await roundTrip(idle);
  await roundTrip(await join(listener));
});

test("a connection that lost bytes stays silent, and is reset only once both directions are healed", async () => {
  const { proxy, pair, settle } = await echo();
  const [near, far] = await pair();
  proxy.setRules([CUT, CUT_BACK]);
  near.write("lost");
  await settle();
  proxy.setRules([CUT_BACK]);
  near.write("later");
  await settle();
  expect([near.readable, far.readable, far.bytesRead]).toEqual([true, true, 0]);
  proxy.setRules([{ ...CUT, to: "ap" }]);
  await Promise.all([once(near, "close"), once(far, "close")]);
});

test("a one-way cut leaves the other direction working", async () => {
  const { proxy, pair, settle } = await echo();
  const [near, far] = await pair();
  proxy.setRules([CUT]);
  near.write("lost");
  await settle();
  far.write("heard");
  expect(String(await once(near, "data"))).toBe("heard");
});

test("neither a close nor a connection refusal crosses a cut", async () => {
  const { proxy, listener, pair, settle } = await echo();
  const [[caller, calledPart], [waitingCaller, part]] = [await pair(), await pair()];
  proxy.setRules([CUT, CUT_BACK]);
  caller.destroy();
  part.destroy();
  listener.forwardTo(undefined);
  const unaware = [calledPart, waitingCaller, (await join(listener)).resume()];
  await settle();
  expect(unaware.map(({ readable }) => readable)).toEqual([true, true, true]);
  proxy.setRules([]);
  await Promise.all(unaware.map((socket) => once(socket, "close")));
});

test("a link is unaffected by cuts between other processes", async () => {
  const { proxy, listener } = await echo();
  proxy.setRules([
    { from: "ap", to: "eu", quality: "cut" },
    { from: "us/server-2", to: "*", quality: "cut" },
    { from: "*", to: "ap", quality: "cut" },
  ]);
  await roundTrip(await join(listener));
});

test("a slow link adds its latency in each direction", async () => {
  const { proxy, listener } = await echo();
  proxy.setRules([slow("us", "eu", 41), slow("eu", "us", 41)]);
  expect(await roundTrip(await join(listener))).toBeGreaterThanOrEqual(79);
});

test("a slow link delivers a close after the bytes that were sent before it", async () => {
  const { proxy, pair } = await echo();
  const [near, far] = await pair();
  proxy.setRules([slow("eu", "us", 20)]);
  far.end("last words");
  expect(await text(near)).toBe("last words");
});

test("a slow link keeps bytes in order, even if its latency drops during the transfer", async () => {
  const { proxy, listener } = await echo();
  proxy.setRules([slow("*", "eu", 200)]);
  const socket = await join(listener);
  const sent = randomBytes(4e6);
  socket.write(sent);
  const back: Buffer[] = [];
  for await (const chunk of socket) {
    if (back.push(chunk) === 3) proxy.setRules([slow("*", "eu", 0)]);
    if (back.reduce((sum, { length }) => sum + length, 0) === sent.length) break;
  }
  expect(Buffer.concat(back).equals(sent)).toBe(true);
});

test("a connection waits for a process that is starting, and is closed if the process is down", async () => {
  const { listener, target, settle } = await echo();
  listener.forwardTo(undefined);
  await once(await join(listener), "close");
  listener.hold();
  const waiting = await join(listener);
  await settle();
  listener.forwardTo(target);
  await roundTrip(waiting);
});

test("opening a listener on a port that is in use fails", async () => {
  const { proxy, listener } = await echo();
  await expect(proxy.open("eu/server-2", listener.port)).rejects.toThrow(`port ${listener.port} is in use`);
});
