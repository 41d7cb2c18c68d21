// The client of a workload, for member.ts.
import { once } from "node:events";
import { request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

for await (const line of createInterface({ input: process.stdin })) {
  const { id, op, value, address } = JSON.parse(line);
  const sent = request(`http://${address}/`, { method: op === "read" ? "GET" : "POST" }).end(value);
  const reply = await once(sent, "response")
    .then(async ([response]) => ({ outcome: "ok", result: (await text(response)).split("\n").filter(Boolean) }))
    .catch(({ message }: Error) => ({ outcome: "unknown", error: message }));
  console.log(JSON.stringify({ id, ...reply }));
}
