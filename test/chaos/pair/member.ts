// One of two replicas of a set. A member acknowledges a value once it is stored locally, and replicates it later.
//
// PAIR_VARIANT=lossy sends each value once, so every partition loses some. `correct` sends until it succeeds.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { text } from "node:stream/consumers";

const { NOMAD_TASK_DIR, NOMAD_ADDR_http, NOMAD_PORT_http, PAIR_VARIANT, PAIR_DATA } = process.env;
const DATA = PAIR_DATA || `${NOMAD_TASK_DIR}/values`;
const SEND_EVERY_MS = 200;
const TIMEOUT_MS = 700;

const linesOf = (lines: string): string[] => lines.split("\n").filter(Boolean);
const values = new Set(existsSync(DATA) ? linesOf(readFileSync(DATA, "utf8")) : []);
const unsent = [...values];

function send(): void {
  const peer = linesOf(readFileSync(`${NOMAD_TASK_DIR}/members`, "utf8")).find((it) => it !== NOMAD_ADDR_http);
  if (peer === undefined || unsent.length === 0) return;
  const batch = unsent.splice(0);
  const sent = request(`http://${peer}/replica`, { method: "POST", agent: false, timeout: TIMEOUT_MS });
  sent.on("timeout", () => sent.destroy(new Error("timed out"))).on("response", (it) => it.resume());
  sent.end(batch.join("\n")).on("error", ({ message }) => {
    if (PAIR_VARIANT === "correct") unsent.push(...batch);
    else console.log(`dropped ${batch.join(", ")} for <${peer}>: ${message}`);
  });
}

createServer(async (incoming, response) => {
  if (incoming.method === "GET") return response.end([...values].join("\n"));
  for (const value of linesOf(await text(incoming).catch(() => "")).filter((it) => !values.has(it))) {
    appendFileSync(DATA, `${value}\n`);
    values.add(value);
    if (incoming.url !== "/replica") unsent.push(value);
  }
  return response.end();
}).listen(Number(NOMAD_PORT_http), () => console.log(`serving ${values.size} values`));
setInterval(send, SEND_EVERY_MS);
