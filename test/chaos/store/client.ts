// The long-lived client of a workload: `node client.ts MODEL`. With curl, a run would start 45 shells and as many curls
// each second, and many runs share a machine.
import { request } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import type { Reply } from "./service.ts";

/** Between the store's deadline and the workload's timeout, at which Steppe would have to start a new client. */
const TIMEOUT_MS = 1_500;

function call(address: string, body: object): Promise<Reply> {
  return new Promise((resolve, reject) => {
    request(`http://${address}/`, { method: "POST", signal: AbortSignal.timeout(TIMEOUT_MS) })
      .on("response", (response) => resolve(json(response) as Promise<Reply>))
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

function replyTo({ code, message }: NodeJS.ErrnoException): Reply {
  return { outcome: code === "ECONNREFUSED" ? "failed" : "unknown", error: code === "ABORT_ERR" ? "timeout" : message };
}

for await (const line of createInterface({ input: process.stdin })) {
  const { id, address, ...operation } = JSON.parse(line);
  const reply = await call(address, { model: process.argv[2], ...operation }).catch(replyTo);
  console.log(JSON.stringify({ id, ...reply }));
}
