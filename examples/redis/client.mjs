// A long-lived client of the set "orders". With REPLICAS=2, an operation counts only once that many replicas have its data.
// It speaks Redis's protocol itself, so that the example needs no package. Replace `command` with your driver.
import { on } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";

const replicas = Number(process.env.REPLICAS ?? 0);

async function perform(socket, { op, value }) {
  const lines = on(createInterface({ input: socket, crlfDelay: Infinity }), "line", { close: ["close"] });
  const nextLine = async () =>
    (await lines.next()).value?.[0] ?? Promise.reject(new Error("the connection has closed"));
  /** Resolves with the reply's number, or with the length of its list. */
  async function command(text) {
    socket.write(`${text}\r\n`);
    const line = await nextLine();
    if (line.startsWith("-")) throw new Error(line.slice(1));
    return Number(line.slice(1));
  }
  const values = [];
  if (op === "write") await command(`SADD orders ${value}`);
  // Each value follows a line with its length.
  else for (let left = await command("SMEMBERS orders"); left > 0; left--) values.push(await nextLine().then(nextLine));
  if (replicas === 0) return values;
  // WAIT covers only what precedes this connection's last write.
  await command("INCR barrier");
  if ((await command(`WAIT ${replicas} 1000`)) < replicas) throw new Error("too few replicas have the data");
  return values;
}

for await (const line of createInterface({ input: process.stdin })) {
  const { id, address, ...request } = JSON.parse(line);
  const [host, port] = address.split(":");
  const socket = connect({ host, port, noDelay: true });
  const reply = await perform(socket, request).then(
    (result) => ({ outcome: "ok", result }),
    ({ message }) => ({ outcome: "unknown", error: message }),
  );
  socket.destroy();
  console.log(JSON.stringify({ id, ...reply }));
}
