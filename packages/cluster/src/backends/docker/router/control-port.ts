// The router's HTTP port. Tasks and other users of the host can reach it, so every request needs the secret.
import { createHash, timingSafeEqual } from "node:crypto";
import { createServer, type IncomingMessage, type Server } from "node:http";
import { connect } from "node:net";
import { type Duplex, pipeline } from "node:stream";
import { json } from "node:stream/consumers";

export interface ControlOptions {
  readonly secret: string;
  /** `POST /NAME` calls one, with the arguments in a JSON array. */
  readonly commands: object;
  /** Whether CONNECT may reach this host. */
  readonly mayReach: (host: string) => boolean;
}

export function createControlPort({ secret, commands, mayReach }: ControlOptions): Server {
  const byPath = new Map(Object.entries(commands).map(([name, command]) => [`/${name}`, command]));
  const hasSecret = ({ headers }: IncomingMessage): boolean =>
    timingSafeEqual(digest(headers.authorization ?? ""), digest(`Bearer ${secret}`));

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
  return server.on("connect", (request: IncomingMessage, client: Duplex) => {
    client.on("error", () => client.destroy());
    const [, host = "", port] = /^(.+):(\d+)$/.exec(request.url ?? "") ?? [];
    if (hasSecret(request) && mayReach(host) && Number(port) < 65536) tunnel(client, host, Number(port));
    else client.end("HTTP/1.1 403 not an address of this cluster\r\n\r\n");
  });
}

function tunnel(client: Duplex, host: string, port: number): void {
  const upstream = connect({ host, port, noDelay: true, allowHalfOpen: true });
  const reject = ({ code }: NodeJS.ErrnoException) => client.end(`HTTP/1.1 502 ${code}\r\n\r\n`);
  client.once("close", () => upstream.destroy());
  upstream.once("error", reject).once("connect", () => {
    upstream.off("error", reject);
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, upstream, () => undefined);
    pipeline(upstream, client, () => undefined);
  });
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
