// A client for Docker's HTTP API. The emulator container has Docker's socket, but no `docker` command.
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { json, text } from "node:stream/consumers";
import { ENGINE_SOCKET } from "./protocol.ts";

export async function getFromEngine<T>(path: string, filters?: object): Promise<T> {
  return (await json(await streamFromEngine(path, filters))) as T;
}

export function streamFromEngine(path: string, filters?: object): Promise<IncomingMessage> {
  const query = filters === undefined ? "" : `?all=1&filters=${encodeURIComponent(JSON.stringify(filters))}`;
  return call("GET", `${path}${query}`);
}

/** Rejects with Docker's error message. */
export async function postToEngine(path: string, body: object): Promise<void> {
  const response = await call("POST", path, JSON.stringify(body));
  const reply = await text(response);
  if (response.statusCode !== 200) throw new Error(JSON.parse(reply).message);
}

async function call(method: string, path: string, body?: string): Promise<IncomingMessage> {
  const headers = { "content-type": "application/json" };
  const [response] = await once(request({ socketPath: ENGINE_SOCKET, method, path, headers }).end(body), "response");
  return response;
}
