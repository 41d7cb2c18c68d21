import { createSocket, Socket } from "node:dgram";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { IDLE_MS, relayUdp } from "./udp-relay.ts";

const HOST = "127.0.0.1";

async function listening(socket: Socket): Promise<Socket> {
  onTestFinished(() => void socket.close());
  await once(socket, "listening");
  return socket;
}

const open = () => listening(createSocket("udp4").bind(0, HOST));

/** A target that answers each datagram with its text and the port that it came from. */
async function relayed(sessionsMax?: number) {
  const target = await open();
  target.on("message", (text, { port }) => target.send(`${text} ${port}`, port, HOST));
  const relay = await listening(
    relayUdp({ host: HOST, port: 0 }, { host: HOST, port: target.address().port }, sessionsMax),
  );
  async function exchange(sender: Socket, text: string): Promise<number> {
    sender.send(text, relay.address().port, HOST);
    const [reply, from] = await once(sender, "message");
    const [echoed, session] = String(reply).split(" ");
    expect([echoed, from.port]).toEqual([text, relay.address().port]);
    return Number(session);
  }
  return { target, exchange };
}

/** A session holds its port for as long as it lasts. */
async function isOpen(session: number): Promise<boolean> {
  const socket = createSocket("udp4").bind(session, HOST);
  const isFree = await once(socket, "listening").then(
    () => true,
    () => false,
  );
  socket.close();
  return !isFree;
}

test("UDP relay: each sender has a session, which expires unless traffic flows in either direction", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { target, exchange } = await relayed();
  const [a, b] = [await open(), await open()];
  const [ofA, ofB] = await Promise.all([exchange(a, "a"), exchange(b, "b")]);
  expect(ofA).not.toBe(ofB);

  vi.advanceTimersByTime(IDLE_MS - 1);
  target.send("unasked", ofA, HOST);
  expect(String((await once(a, "message"))[0])).toBe("unasked");
  vi.advanceTimersByTime(IDLE_MS - 1);

  expect([await isOpen(ofA), await isOpen(ofB)]).toEqual([true, false]);
  expect(await exchange(a, "again")).toBe(ofA);
  await exchange(b, "anew");
});

test("UDP relay: at the session limit, a new sender evicts the session that has been idle longest", async () => {
  const { exchange } = await relayed(2);
  const [a, b, c] = [await open(), await open(), await open()];
  const [ofA, ofB] = [await exchange(a, "a"), await exchange(b, "b")];

  await exchange(a, "again");
  const ofC = await exchange(c, "c");

  expect([await isOpen(ofA), ofB !== ofC && (await isOpen(ofB))]).toEqual([true, false]);
});

test("UDP relay: a session listens only on the relay's address", async () => {
  const { exchange } = await relayed();
  const sender = await open();
  const bind = vi.spyOn(Socket.prototype, "bind");
  onTestFinished(() => bind.mockRestore());

  const port = await exchange(sender, "a");

  expect(bind.mock.results.map(({ value }) => value.address())).toMatchObject([{ address: HOST, port }]);
});
