// The long-lived client of a workload: `node client.ts MODEL`. With curl, a run would start 45 shells and as many curls
// each second, and many runs share a machine.
import { createInterface } from "node:readline";
import { call } from "./call.ts";

for await (const line of createInterface({ input: process.stdin })) {
  const { id, address, ...operation } = JSON.parse(line);
  const reply = await call(address, { model: process.argv[2], ...operation });
  console.log(JSON.stringify({ id, ...reply }));
}
