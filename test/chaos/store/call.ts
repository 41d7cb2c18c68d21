import { request } from "node:http";
import { json } from "node:stream/consumers";
import type { Reply } from "./service.ts";

/** Longer than the store's deadline, and shorter than the workload's timeout, after which Steppe replaces a client. */
const TIMEOUT_MS = 1_500;

/** Never rejects. */
export function call(address: string, body: object): Promise<Reply> {
  return new Promise<Reply>((resolve, reject) => {
    request(`http://${address}/`, { method: "POST", signal: AbortSignal.timeout(TIMEOUT_MS) })
      .on("response", (response) => resolve(json(response) as Promise<Reply>))
      .on("error", reject)
      .end(JSON.stringify(body));
  }).catch(replyTo);
}

function replyTo({ code, message }: NodeJS.ErrnoException): Reply {
  return { outcome: code === "ECONNREFUSED" ? "failed" : "unknown", error: code === "ABORT_ERR" ? "timeout" : message };
}
