// The client of power-loss.hcl. It publishes each value to a stream with three replicas, and reads the whole stream back.
// It speaks NATS's text protocol itself, so that the example needs no package.
import { randomUUID } from "node:crypto";
import { on } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";

/** Calls `use` with a function that sends one request to the server, and resolves with the reply. */
async function withServer(address, use) {
  const [host, port] = address.split(":");
  const socket = connect({ host, port, noDelay: true });
  const lines = on(createInterface({ input: socket }), "line", { close: ["close"] });
  const inbox = `_INBOX.${randomUUID()}`;
  const nextLine = async () =>
    (await lines.next()).value?.[0] ?? Promise.reject(new Error("the connection has closed"));
  socket.write(`CONNECT {"verbose":false}\r\nSUB ${inbox} 1\r\n`);
  async function request(subject, body) {
    const text = JSON.stringify(body);
    socket.write(`PUB ${subject} ${inbox} ${text.length}\r\n${text}\r\n`);
    for (let line = ""; !line.startsWith("MSG "); line = await nextLine())
      if (line === "PING") socket.write("PONG\r\n");
    const reply = JSON.parse(await nextLine());
    if (reply.error) throw new Error(reply.error.description);
    return reply;
  }
  return await use(request).finally(() => socket.destroy());
}

async function readAll(request) {
  const { state } = await request("$JS.API.STREAM.INFO.orders", {});
  const values = [];
  for (let seq = state.first_seq; values.length < state.messages; ) {
    const { message } = await request("$JS.API.STREAM.MSG.GET.orders", { seq, next_by_subj: "orders" });
    values.push(JSON.parse(atob(message.data)));
    seq = message.seq + 1;
  }
  return values;
}

if (process.argv[2] === "create-stream") {
  // A server that has not joined the others yet does not answer.
  setTimeout(() => process.exit(1), 2_000).unref();
  const stream = { name: "orders", num_replicas: 3 };
  await withServer(process.env.STEPPE_ADDR, (request) => request("$JS.API.STREAM.CREATE.orders", stream));
} else {
  for await (const line of createInterface({ input: process.stdin })) {
    const { id, op, value, address } = JSON.parse(line);
    const reply = await withServer(address, (request) =>
      op === "read" ? readAll(request) : request("orders", value),
    ).then(
      (result) => ({ outcome: "ok", result }),
      ({ message }) => ({ outcome: "unknown", error: message }),
    );
    console.log(JSON.stringify({ id, ...reply }));
  }
}
