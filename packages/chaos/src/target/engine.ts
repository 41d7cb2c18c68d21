// The user's Docker engine at a local socket, so that `node:http` can call it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createServer } from "node:net";
import { json } from "node:stream/consumers";

/** Sends a GET, or a POST if there is a body. Resolves with the response, or with undefined if there is no such object. */
export type Engine = <T>(path: string, body?: object) => Promise<T | undefined>;

/** The socket closes, with all its connections, when the signal aborts. */
export async function openEngine(socketPath: string, signal: AbortSignal): Promise<Engine> {
  const server = createServer({ allowHalfOpen: true }, (client) => {
    // The CLI knows how to reach every kind of engine: by a socket, TLS or SSH.
    const engine = spawn("docker", ["system", "dial-stdio"], { stdio: ["pipe", "pipe", "ignore"], signal });
    for (const it of [engine, engine.stdin, client]) it.on("error", () => client.destroy());
    engine.stdout.pipe(client).pipe(engine.stdin);
    client.once("close", () => engine.kill());
  });
  await once(server.listen({ path: socketPath, signal }), "listening");
  return async <T>(path: string, body?: object) => {
    const options = {
      socketPath,
      path,
      method: body ? "POST" : "GET",
      headers: { "content-type": "application/json" },
    };
    const [response] = (await once(request(options).end(JSON.stringify(body)), "response")) as [IncomingMessage];
    const reply = (await json(response)) as T & { readonly message?: string };
    if (response.statusCode === 404) return undefined;
    if (Number(response.statusCode) >= 300) throw new Error(reply.message);
    return reply;
  };
}
