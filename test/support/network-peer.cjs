// A task for tests of the network. It echoes TCP and UDP at the port "echo". At the port "control" it takes a command
// and its arguments as a JSON line, and replies with one. Without that port, it takes commands on its standard input.
const { randomBytes } = require("node:crypto");
const dgram = require("node:dgram");
const { on, once } = require("node:events");
const net = require("node:net");
const { networkInterfaces } = require("node:os");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");

const echoPort = Number(process.env.NOMAD_PORT_echo);
const SINK = "!";
const received = new Set();
const watched = new Map();
let held;

const udp = dgram.createSocket({ type: "udp4", recvBufferSize: 1 << 22 }).bind(echoPort);
udp.on("message", (bytes, { address, port }) => {
  received.add(String(bytes));
  udp.send(bytes, port, address);
});
net
  .createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
    socket.on("error", () => {});
    socket.once("data", (first) => {
      if (String(first.subarray(0, 1)) === SINK) return socket.on("end", () => socket.end("done")).resume();
      socket.write(first);
      socket.pipe(socket);
    });
  })
  .listen(echoPort);

/** Resolves with "ok", "timeout", or the code of the error. */
function outcome(promise, timeoutMs) {
  const settled = promise.then(
    () => "ok",
    ({ code }) => code,
  );
  return Promise.race([settled, sleep(timeoutMs, "timeout")]);
}

function roundTrip(socket) {
  socket.write(".");
  return once(socket, "data");
}

const commands = {
  self: () => ({
    uid: process.getuid(),
    startedAt: performance.timeOrigin,
    host: Object.values(networkInterfaces())
      .flat()
      .find((it) => !it.internal)?.address,
    port: echoPort,
  }),
  connect(to, timeoutMs) {
    const socket = net.connect(to);
    return outcome(once(socket, "connect"), timeoutMs).finally(() => socket.destroy());
  },
  tcp(to, timeoutMs) {
    const socket = net.connect(to);
    return outcome(roundTrip(socket), timeoutMs).finally(() => socket.destroy());
  },
  udp({ host, port }, timeoutMs, text = ".") {
    const socket = dgram.createSocket("udp4");
    socket.send(text, port, host);
    return outcome(once(socket, "message"), timeoutMs).finally(() => socket.close());
  },
  /** Only a connected socket learns of an ICMP error. */
  connectedUdp({ host, port }, timeoutMs) {
    const socket = dgram.createSocket("udp4");
    socket.connect(port, host, () => socket.send("."));
    return outcome(once(socket, "message"), timeoutMs).finally(() => socket.close());
  },
  /** Opens a connection for `heard`. */
  async watch(to, name) {
    const socket = net.connect(to).on("error", () => {});
    await roundTrip(socket);
    const ended = once(socket.resume(), "end").then(
      () => "FIN",
      ({ code }) => code,
    );
    watched.set(JSON.stringify([to, name]), { socket, ended });
  },
  /** Sends `text`, if any. Resolves with "FIN", the code of an error, or "nothing". */
  heard(to, name, timeoutMs, text) {
    const { socket, ended } = watched.get(JSON.stringify([to, name]));
    if (text) socket.write(text);
    return Promise.race([ended, sleep(timeoutMs, "nothing")]);
  },
  async hold(to) {
    held = net.connect({ ...to, noDelay: true }).on("error", () => {});
    await roundTrip(held);
  },
  useHeld: (timeoutMs) => outcome(roundTrip(held), timeoutMs),
  async timeHeld(count) {
    const times = [];
    while (times.length < count) {
      const begun = performance.now();
      await roundTrip(held);
      times.push(performance.now() - begun);
    }
    return times;
  },
  /** Resolves with whether that many random bytes come back unchanged. */
  async echoHeld(count) {
    const sent = Buffer.concat([Buffer.from("."), randomBytes(count)]);
    const chunks = [];
    held.write(sent);
    for await (const [chunk] of on(held, "data")) {
      if (chunks.push(chunk) && chunks.reduce((sum, it) => sum + it.length, 0) >= sent.length) break;
    }
    return Buffer.concat(chunks).equals(sent);
  },
  /** Writes to the held connection, and sends datagrams right behind that. */
  async sprayBehindHeld(bytes, ...spray) {
    await new Promise((resolve) => held.write(Buffer.alloc(bytes), resolve));
    await commands.spray(...spray);
  },
  /** Sends datagrams that each begin with `prefix`. */
  async spray({ host, port }, prefix, count) {
    const socket = dgram.createSocket("udp4");
    for (let n = 0; n < count; n++) {
      await new Promise((resolve) => socket.send(`${prefix}${n}`, port, host, resolve));
      if (n % 10 === 0) await sleep(1);
    }
    socket.close();
  },
  countReceived: (prefix) => [...received].filter((text) => text.startsWith(prefix)).length,
  /** Resolves with the bytes per second. */
  async upload(to, bytes) {
    const socket = net.connect(to);
    await once(socket, "connect");
    const chunk = Buffer.alloc(Math.min(bytes, 1 << 20), SINK);
    const begun = performance.now();
    for (let sent = 0; sent < bytes; sent += chunk.length) if (!socket.write(chunk)) await once(socket, "drain");
    await once(socket.end(), "data");
    return (1000 * bytes) / (performance.now() - begun);
  },
};

if (process.env.NOMAD_PORT_control === undefined) {
  createInterface({ input: process.stdin })
    .on("close", () => process.exit())
    .on("line", async (line) => {
      const [id, name, ...args] = JSON.parse(line);
      console.log(JSON.stringify([id, await commands[name](...args)]));
    });
} else
  net
    .createServer((socket) => {
      const lines = createInterface({ input: socket }).on("error", () => {});
      lines.once("line", async (line) => {
        const [name, ...args] = JSON.parse(line);
        socket.end(JSON.stringify((await commands[name](...args)) ?? null));
      });
    })
    .listen(Number(process.env.NOMAD_PORT_control));
