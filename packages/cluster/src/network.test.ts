// Callers are identified through /proc.
/** @module-tag system */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { callersOf } from "./callers.ts";
import { Network } from "./network.ts";

const open: { close(): unknown }[] = [];

afterEach(() => {
  for (const it of open.splice(0)) it.close();
});

/** A network with one part, `eu/server-1`, that sends back what it gets. This process is `us/server-1`. */
async function echo() {
  const network = new Network("127.0.0.1", (connections) => callersOf(connections, [["us/server-1", process.pid]]));
  const server = createServer((socket) => socket.pipe(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const door = await network.open("eu/server-1");
  door.leadTo({ host: "127.0.0.1", port: (server.address() as AddressInfo).port });
  open.push(network, server);
  return { network, door };
}

async function join(address: string): Promise<Socket> {
  const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
  await once(socket, "connect");
  return socket;
}

async function roundTrip(socket: Socket): Promise<number> {
  const begun = performance.now();
  socket.write("hello");
  await once(socket, "data");
  return performance.now() - begun;
}

test("cut between two regions: nothing comes back, until it is healed and the connection with a hole is reset", async () => {
  const { network, door } = await echo();
  const socket = await join(door.address);
  await roundTrip(socket);
  network.add({ from: "us", to: "eu", quality: "cut" });
  let heard = false;
  socket.once("data", () => {
    heard = true;
  });
  socket.write("lost");
  // A new connection is looked up behind it, and hears nothing either.
  const second = await join(door.address);
  second.write("lost");
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(heard).toBe(false);
  const reset = once(socket, "close");
  network.heal();
  await reset;
  await roundTrip(await join(door.address));
});

test("cut of other parts: this link goes on", async () => {
  const { network, door } = await echo();
  network.add(
    { from: "ap", to: "eu", quality: "cut" },
    { from: "us/server-2", to: "*", quality: "cut" },
    { from: "*", to: "ap", quality: "cut" },
  );
  await roundTrip(await join(door.address));
});

test("slow link: each way takes its time", async () => {
  const { network, door } = await echo();
  const quality = { latencyMs: 40, loss: 0, rate: Number.POSITIVE_INFINITY };
  network.add({ from: "us", to: "eu", quality }, { from: "eu", to: "us", quality });
  expect(await roundTrip(await join(door.address))).toBeGreaterThanOrEqual(79);
});

test("part that is being started: who connects waits for it; one that has ended refuses", async () => {
  const { door } = await echo();
  door.leadTo(undefined);
  const refused = await join(door.address);
  await once(refused, "close");
  door.hold();
  const waiting = await join(door.address);
  const server = createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  open.push(server);
  door.leadTo({ host: "127.0.0.1", port: (server.address() as AddressInfo).port });
  await roundTrip(waiting);
});

test("slow link: bytes stay in order, also when it gets faster under way", async () => {
  const { network, door } = await echo();
  const slow = (latencyMs: number) => network.add({ from: "*", to: "eu", quality: { latencyMs, loss: 0, rate: 50e6 } });
  slow(200);
  const socket = await join(door.address);
  const sent = randomBytes(4e6);
  socket.write(sent);
  const back: Buffer[] = [];
  for await (const piece of socket) {
    if (back.push(piece) === 3) slow(0);
    if (back.reduce((sum, { length }) => sum + length, 0) === sent.length) break;
  }
  expect(Buffer.concat(back).equals(sent)).toBe(true);
});
