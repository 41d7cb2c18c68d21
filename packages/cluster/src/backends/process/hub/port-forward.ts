// TCP forwarding between network namespaces, by sockets that were created in each.
import { once } from "node:events";
import { closeSync } from "node:fs";
import { type AddressInfo, createServer, Socket } from "node:net";
import { pipeline } from "node:stream";
import type { Target } from "../../../links/listener.ts";
import { bindToLoopback } from "../../../network/linux.ts";

/** Creates a TCP socket in one namespace. */
export type SocketSource = () => number | Promise<number>;

/** Thousands of blocking queries may connect at once. The system lowers this to its own limit. */
const BACKLOG = 65_535;

/** Listens on a port of 127.0.0.1, or on a free one for 0, and resolves with it. */
export async function forwardPort(from: SocketSource, port: number, to: SocketSource, target: Target): Promise<number> {
  const fd = await from();
  try {
    bindToLoopback(fd, port);
  } catch (error) {
    closeSync(fd);
    throw error;
  }
  const server = createServer({ allowHalfOpen: true, noDelay: true }, async (client) => {
    client.on("error", () => client.destroy());
    const upstream = new Socket({ fd: await to(), allowHalfOpen: true }).connect(target);
    // A failure on either side closes both.
    pipeline(client, upstream.setNoDelay(), client, () => {});
  });
  await once(server.listen({ fd }, BACKLOG), "listening");
  return (server.address() as AddressInfo).port;
}
