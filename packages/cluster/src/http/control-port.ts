// The HTTP control port of a cluster's helper processes: the router, the network emulator, the disk server and the hub.
// Tasks and other users of the host can reach the port, so every request needs the secret.
import { createHash, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { json } from "node:stream/consumers";
import { serveTunnel } from "./tunnel.ts";

export interface ControlOptions {
  readonly secret: string;
  /** Functions by name. `POST /NAME` calls a function, with the JSON array in the body as its arguments. */
  readonly commands: object;
  /** Whether CONNECT may reach this host. */
  readonly mayReach: (host: string) => boolean;
}

export function createControlPort({ secret, commands, mayReach }: ControlOptions): Server {
  const byPath = new Map(Object.entries(commands).map(([name, command]) => [`/${name}`, command]));
  const hasSecret = ({ headers }: IncomingMessage): boolean =>
    isSameSecret(headers.authorization ?? "", `Bearer ${secret}`);

  const server = createServer(async (request, response) => {
    const command = byPath.get(request.url ?? "");
    if (!hasSecret(request)) return response.writeHead(403).end("invalid secret");
    if (command === undefined) return response.writeHead(404).end("unknown command");
    try {
      const result = await command(...((await json(request)) as unknown[]));
      return response.end(JSON.stringify(result ?? null));
    } catch (error) {
      return response.writeHead(500).end((error as Error).message);
    }
  });
  return server.on("connect", (request: IncomingMessage, client: Duplex, head: Buffer) => {
    const [, host = ""] = /^([^:]+):\d+$/.exec(request.url ?? "") ?? [];
    if (hasSecret(request) && mayReach(host)) void serveTunnel([request, client, head], dial);
    else client.on("error", () => client.destroy()).end("HTTP/1.1 403 not an address of this cluster\r\n\r\n");
  });
}

/** Rejects with only the error code as the message. `ControlClient` rebuilds the full error from the code. */
async function dial(host: string, port: number): Promise<Duplex> {
  const socket = connect({ host, port, noDelay: true, allowHalfOpen: true });
  await once(socket, "connect").catch(({ code }) => Promise.reject(new Error(code)));
  return socket;
}

/** Compares in constant time. Hashing first gives both sides the same length. */
export function isSameSecret(given: string, expected: string): boolean {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(given), digest(expected));
}
