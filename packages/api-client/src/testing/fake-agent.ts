import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { readText } from "../transport/http.ts";

export type Answer = (response: ServerResponse, request: IncomingMessage) => unknown;

export interface FakeAgent {
  readonly address: string;
  /** All but those by which a client identifies the agent. */
  readonly requests: (Pick<IncomingMessage, "url" | "headers"> & { readonly body: string })[];
  /** Empty for an agent that, like Nomad, does not say. */
  region: string;
  close(): Promise<unknown>;
}

export const ok: Answer = (response) => response.end('"ok"');
export const drop: Answer = (response) => response.destroy();
export const breakOff: Answer = (response) => response.write('{"a":', () => response.destroy());
export const silence: Answer = () => undefined;

export function refuse(status: number, text: string, code?: string): Answer {
  return (response) => response.writeHead(status, code ? { "Steppe-Error-Code": code } : {}).end(text);
}

/** Listens on loopback until the test ends. Gives the answers in turn, and then repeats the last. */
export async function fakeAgent(region: string, ...answers: Answer[]): Promise<FakeAgent> {
  const server = createServer(async (request, response) => {
    const { url, headers } = request;
    if (agent.region !== "") response.setHeader("Steppe-Region", agent.region);
    if (url?.includes("/v1/status/leader?stale")) return ok(response, request);
    const body = await readText(request).catch(() => "");
    const count = agent.requests.push({ url, headers, body });
    return (answers[count - 1] ?? answers.at(-1))?.(response, request);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const agent: FakeAgent = {
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests: [],
    region,
    close: () => new Promise((resolve) => server.close(resolve).closeAllConnections()),
  };
  return agent;
}
