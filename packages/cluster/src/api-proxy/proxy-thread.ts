// The worker thread that proxies the agents' HTTP APIs. Handles the commands (`Call`) of `ApiProxy` one at a time, and
// replies in order.
import { on, once } from "node:events";
import { createServer, type Server } from "node:net";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { isFromOwner, NOT_THE_OWNER } from "@steppe/runtime/owner";
import { reservePort } from "../host/ports.ts";
import type { Target } from "../links/proxy.ts";
import { until } from "../until.ts";
import { ApiFaults, countHit, type RequestRule } from "./api-faults.ts";
import type { ApiWrite } from "./api-write.ts";
import { HiddenHistory } from "./hidden-history.ts";
import { textResponse } from "./http-messages.ts";
import { ProxyConnection } from "./proxy-connection.ts";

export type Call =
  | { readonly kind: "open"; readonly agent: string; readonly host: string; readonly port: number }
  | {
      readonly kind: "forward";
      readonly agent: string;
      readonly target: Target | undefined;
      readonly isUnrecorded?: true;
    }
  | { readonly kind: "add"; readonly id: number; readonly rule: RequestRule; readonly hits: Float64Array }
  | { readonly kind: "remove"; readonly id: number }
  | { readonly kind: "hide-history"; readonly indexes: ReadonlyMap<string, number> }
  | { readonly kind: "flush" };

export interface Reply {
  readonly port?: number;
  readonly failure?: { readonly message: string; readonly code?: string | undefined };
}

interface Listener extends Target {
  readonly server: Server;
}

/** Thousands of blocking queries may connect at once. The system lowers this to its own limit. */
const BACKLOG = 65_535;

const parent = parentPort as MessagePort;
const faults = new ApiFaults();
const history = new HiddenHistory();
const listeners = new Map<string, Listener>();
const connections = new Set<ProxyConnection>();

for await (const [call] of on(parent, "message")) {
  parent.postMessage(await perform(call).catch(({ message, code }): Reply => ({ failure: { message, code } })));
}

async function perform(call: Call): Promise<Reply> {
  if (call.kind === "open") return { port: await open(call.agent, call.host, call.port) };
  if (call.kind === "forward") await forward(call.agent, call.target, call.isUnrecorded ? () => {} : report);
  if (call.kind === "add") add(call.id, call.rule, call.hits);
  if (call.kind === "remove") faults.remove(call.id);
  if (call.kind === "hide-history") history.hide(call.indexes);
  return {};
}

async function open(agent: string, host: string, wanted: number): Promise<number> {
  const server = createServer({ noDelay: true, allowHalfOpen: true });
  const { port } = await reservePort(server, host, wanted);
  listeners.set(agent, { server: server.close(), host, port });
  return port;
}

async function forward(agent: string, target: Target | undefined, onWrite: typeof report): Promise<void> {
  const { server, host, port } = listeners.get(agent) as Listener;
  if (target === undefined) return void server.close();
  server.removeAllListeners("connection").on("connection", async (client) => {
    client.on("error", () => client.destroy());
    if (!(await isFromOwner(client, workerData))) return void client.resume().end(textResponse(403, NOT_THE_OWNER));
    // An agent that listens on all addresses is reached at the one that the client used for the proxy.
    const agentHost = (["0.0.0.0", "::"].includes(target.host) && client.localAddress) || target.host;
    const route = { agent, target: { ...target, host: agentHost }, faults, history, onWrite };
    const connection = new ProxyConnection(client, route);
    connections.add(connection);
    void connection.ended.then(() => connections.delete(connection));
  });
  if (server.listening) return;
  // A child that the main thread was forking when the server closed holds the socket until it has called exec.
  const listen = () => once(server.listen({ port, host, backlog: BACKLOG }), "listening");
  await until(`port ${port} of ${agent} to be free again`, listen, { timeoutMs: 5000, pauseMs: 10 });
}

function add(id: number, rule: RequestRule, hits: Float64Array): void {
  faults.add(id, rule, hits);
  if (rule.action !== "reset" || rule.count !== undefined) return;
  for (const connection of connections) if (connection.interrupt(rule)) countHit(hits);
}

function report(write: ApiWrite): void {
  parent.postMessage({ write });
}
