// A long-lived client of one key, through etcd's JSON gateway. With the argument `serializable`, its reads ask no majority.
import { createInterface } from "node:readline";

const key = btoa("owner");
const serializable = process.argv[2] === "serializable";

async function perform({ op, value, expected, address }) {
  async function call(method, body) {
    const response = await fetch(`http://${address}/v3/kv/${method}`, { method: "POST", body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
    return await response.json();
  }
  if (op === "read") return atob((await call("range", { key, serializable })).kvs?.[0].value ?? "");
  const put = { key, value: btoa(value) };
  if (op === "write") return await call("put", put);
  const compare = [{ key, target: "VALUE", value: btoa(expected) }];
  return (await call("txn", { compare, success: [{ requestPut: put }] })).succeeded === true;
}

for await (const line of createInterface({ input: process.stdin })) {
  const { id, ...request } = JSON.parse(line);
  const reply = await perform(request).then(
    (result) => ({ outcome: "ok", result }),
    (error) => ({ outcome: "unknown", error: (error.cause ?? error).message }),
  );
  console.log(JSON.stringify({ id, ...reply }));
}
