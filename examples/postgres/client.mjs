// A long-lived client: `node client.mjs TABLE` for a set, or `node client.mjs lists LEVEL` for transactions.
// It speaks PostgreSQL's protocol itself, so that the example needs no package. Replace `open` with your driver.
import { connect } from "node:net";
import { createInterface } from "node:readline";

const [table, level] = process.argv.slice(2);

/** Resolves with a function that runs one statement, and resolves with the first column of its rows. */
async function open(address) {
  const [host, port] = address.split(":");
  const socket = connect({ host, port, noDelay: true });
  const chunks = socket[Symbol.asyncIterator]();
  let unread = Buffer.alloc(0);
  async function request(type, text) {
    const message = Buffer.from(`${type}size${text}\0`);
    message.writeInt32BE(message.length - type.length, type.length);
    socket.write(message);
    for (let rows = [], error; ; ) {
      while (unread.length < 5 || unread.length <= unread.readInt32BE(1))
        unread = Buffer.concat([unread, (await chunks.next()).value ?? fail(error ?? "the connection has closed")]);
      const [kind, body] = [unread.toString("latin1", 0, 1), unread.subarray(5, 1 + unread.readInt32BE(1))];
      unread = unread.subarray(5 + body.length);
      if (kind === "D") rows.push(body.toString("utf8", 6, 6 + body.readInt32BE(2)));
      if (kind === "E") error = /\0C(\w+)\0M([^\0]*)/.exec(body).slice(1).join(": ");
      if (kind === "Z") return error ? fail(error) : rows;
    }
  }
  await request("", "\0\x03\0\0user\0postgres\0");
  return (sql) => request("Q", sql);
}

function fail(message) {
  throw new Error(message);
}

async function perform(query, { op, value, steps }) {
  if (op === "write") return await query(`insert into ${table} values ('${value}')`);
  if (op === "read") return await query(`select * from ${table}`);
  const lists = [];
  await query(`begin isolation level ${level}`);
  for (const [action, key, value] of steps) {
    const append = `on conflict (key) do update set list = ${table}.list || excluded.list`;
    if (action === "read") lists.push(await query(`select unnest(list) from ${table} where key = '${key}'`));
    else await query(`insert into ${table} values ('${key}', '{${value}}') ${append}`);
  }
  await query("commit");
  return lists;
}

const connections = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const { id, address, ...request } = JSON.parse(line);
  try {
    if (!connections.has(address)) connections.set(address, await open(address));
    console.log(JSON.stringify({ id, outcome: "ok", result: await perform(connections.get(address), request) }));
  } catch ({ message }) {
    await connections
      .get(address)?.("rollback")
      .catch(() => connections.delete(address));
    // A serialization failure or a deadlock aborts the transaction. After any other error, it may have committed.
    console.log(JSON.stringify({ id, outcome: /^40(001|P01)/.test(message) ? "failed" : "unknown", error: message }));
  }
}
process.exit();
