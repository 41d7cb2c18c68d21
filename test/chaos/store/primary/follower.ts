// Serves reads of the set from its copy, and forwards all other requests to the primary.
import { readFileSync } from "node:fs";
import { createServer, get } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { call } from "../call.ts";
import { is } from "../variants.ts";
import { Data, type Request } from "./data.ts";

const SILENCE_MAX_MS = 2_000;
const RETRY_MS = 200;

const { NOMAD_TASK_DIR, NOMAD_IP_store: host, NOMAD_PORT_store: port } = process.env;

/** The primary keeps its address, also while the registry does not list it. */
let primary = "";
let copy = new Data();

/** The first line of each connection has the whole set. */
function follow(): void {
  primary ||= readFileSync(`${NOMAD_TASK_DIR}/primary`, "utf8");
  if (primary === "") return void setTimeout(follow, RETRY_MS);
  const fresh = new Data();
  // Node's default agent would send TCP keepalives.
  const request = get(`http://${primary}/`, { agent: false, timeout: is("no-keepalive") ? 0 : SILENCE_MAX_MS });
  request.on("response", (input) =>
    createInterface({ input })
      .on("error", () => {})
      .on("line", (line) => {
        fresh.apply(JSON.parse(line));
        copy = fresh;
      }),
  );
  request.on("timeout", () => request.destroy()).on("error", () => {});
  request.on("close", () => setTimeout(follow, RETRY_MS));
}

follow();

createServer(async (request, response) => {
  const body = (await json(request).catch(() => void response.destroy())) as Request | undefined;
  if (body === undefined) return;
  const isLocal = body.model === "set" && body.op === "read";
  response.end(JSON.stringify(isLocal ? { outcome: "ok", result: [...copy.set] } : await call(primary, body)));
}).listen(Number(port), host);
