// Reads from the HTTP API of a Docker engine.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { Duplex } from "node:stream";
import { text } from "node:stream/consumers";

const UNIX = "unix://";

/** Only the CLI has the credentials of an engine behind SSH or TLS. */
class CliAgent extends Agent {
  override createConnection(): Duplex {
    const child = spawn("docker", ["system", "dial-stdio"], { stdio: ["pipe", "pipe", "ignore"] });
    // Node's types allow only web streams here.
    const connection = Duplex.from({ readable: child.stdout, writable: child.stdin } as never);
    child.on("error", (error) => connection.destroy(error));
    // A request has its own listener. Outside of one, the only error is that the agent has closed the connection.
    return connection.on("error", () => {}).once("close", () => child.kill("SIGKILL"));
  }
}

/** Each connection is a process, so they are few. */
const throughCli = new CliAgent({ maxSockets: 4 });

/** `address` is that of the CLI's engine. Rejects only if there is no response. */
export async function readEngine(
  address: string,
  path: string,
  signal: AbortSignal,
): Promise<{ status: number | undefined; body: string }> {
  const route = address.startsWith(UNIX)
    ? { socketPath: address.slice(UNIX.length), agent: false }
    : { agent: throughCli };
  const request = get({ ...route, path, signal });
  // After the response has begun, an error also ends its body.
  const [response] = (await once(
    request.on("error", () => {}),
    "response",
  )) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}
