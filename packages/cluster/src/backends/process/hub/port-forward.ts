// Forwards TCP and DNS between two network namespaces, using a socket created in each.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, Socket } from "node:net";
import { pipeline } from "node:stream";
import type { Target } from "../../../links/listener.ts";
import { bound, type Protocol } from "../../../network/linux.ts";

/** Creates a socket in one namespace. */
export type SocketSource = (protocol: Protocol) => number | Promise<number>;

/** Thousands of blocking queries may connect at once. The system lowers this to its own limit. */
const BACKLOG = 65_535;
const DNS_PORT = 53;
/** Matches a resolver's default timeout. */
const DNS_TIMEOUT_MS = 5_000;

/**
 * Listens at `address` (port 0: any free port), and resolves with the port. Forwards each connection to the address
 * that `targetOf` returns, or closes it if that is undefined.
 */
export async function forwardTcp(
  from: SocketSource,
  address: Target,
  to: SocketSource,
  targetOf: (client: Socket) => Target | undefined | Promise<Target | undefined>,
): Promise<number> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, async (client) => {
    client.on("error", () => client.destroy());
    const target = await targetOf(client);
    if (target === undefined) return void client.destroy();
    const upstream = new Socket({ fd: await to("tcp"), allowHalfOpen: true }).connect(target);
    // A failure on either side closes both.
    pipeline(client, upstream.setNoDelay(), client, () => {});
  });
  await once(server.listen({ fd: bound(await from("tcp"), address.host, address.port) }, BACKLOG), "listening");
  return (server.address() as AddressInfo).port;
}

/** Forwards DNS queries for the address `nameServer` from the network namespace `from` to that address in `to`. */
export async function forwardDns(from: SocketSource, nameServer: string, to: SocketSource): Promise<void> {
  const server = createSocket("udp4").bind({ fd: bound(await from("udp"), nameServer, DNS_PORT) });
  server.on("message", async (query, { address, port }) => {
    const answer = await ask(await to("udp"), nameServer, query).catch(() => serverFailure(query));
    server.send(answer, port, address, () => {});
  });
}

async function ask(fd: number, nameServer: string, query: Buffer): Promise<Buffer> {
  await using socket = createSocket("udp4").bind({ fd });
  const options = { signal: AbortSignal.timeout(DNS_TIMEOUT_MS) };
  socket.connect(DNS_PORT, nameServer);
  await once(socket, "connect", options);
  socket.send(query);
  const [answer] = await once(socket, "message", options);
  return answer;
}

/** Builds a SERVFAIL response to the query, so that a lookup on an offline host fails at once. */
function serverFailure(query: Buffer): Buffer {
  return Buffer.concat([query.subarray(0, 2), Buffer.from([0x81, 0x82]), query.subarray(4)]);
}
