// Serves one request at a time, and streams its changes to the follower.
import { createServer, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { is, variantNamed } from "../variants.ts";
import { type Change, Data, type Request } from "./data.ts";
import { Journal } from "./journal.ts";

const HEARTBEAT_MS = 500;

const { STORE_VARIANT, STORE_DIR, NOMAD_TASK_DIR, NOMAD_IP_store: host, NOMAD_PORT_store: port } = process.env;
variantNamed(STORE_VARIANT);
const isUnchecked = is("unchecked-append") || is("chatty-append");

const journal = new Journal(`${STORE_DIR || NOMAD_TASK_DIR}/journal`);
const data = new Data();
data.apply(journal.recovered.filter(([action]) => action !== "write" || !is("forgetful-register")));
const [oldest] = data.set;
if (is("late-loss") && oldest !== undefined) setTimeout(() => commit([["drop", oldest]]), 15_000);

let follower: ServerResponse | undefined;
let queue: Promise<unknown> = Promise.resolve();

function replicate(changes: readonly Change[]): void {
  follower?.write(`${JSON.stringify(changes)}\n`);
}

async function commit(changes: readonly Change[]): Promise<void> {
  data.apply(changes);
  await journal.append(changes);
  replicate(changes);
}

async function serve({ model, op, value = "", steps = [] }: Request): Promise<unknown> {
  if (op === "read") return model === "set" ? [...data.set] : data.register;
  if (op === "write") return await commit([[model === "set" ? "add" : "write", value]]);
  const appendsBefore = (end: number) => steps.slice(0, end).filter((it) => it[0] === "append");
  const lists = steps.flatMap(([action, key], n) => {
    if (action === "append") return is("chatty-append") ? [["INSERT 0 1"]] : [];
    return [[...(data.lists.get(key) ?? []), ...appendsBefore(n).flatMap((it) => (it[1] === key ? it[2] : []))]];
  });
  const appends = appendsBefore(steps.length);
  if (isUnchecked) await sleep(100);
  if (appends.length > 0) await commit(appends);
  return lists;
}

setInterval(() => replicate([]), HEARTBEAT_MS);

createServer(async (request, response) => {
  if (request.method === "GET") {
    follower = response;
    return replicate([...data.set].map((it) => ["add", it]));
  }
  const body = (await json(request).catch(() => void response.destroy())) as Request | undefined;
  if (body === undefined) return;
  queue = isUnchecked || is("visible-before-logged") ? serve(body) : queue.then(() => serve(body));
  response.end(JSON.stringify({ outcome: "ok", result: await queue }));
}).listen(Number(port), host);
