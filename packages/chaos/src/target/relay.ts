// TCP connections from inside a region. A Node process there is an HTTP/2 CONNECT proxy on its standard input and
// output, which are all that a network namespace and a container have in common.

import { once } from "node:events";
import type { ClientHttp2Session } from "node:http2";
import { Duplex } from "node:stream";
import { joinAddress } from "@steppe/model/address";
import type { Program } from "./program.ts";

export const RELAY_SCRIPT = `
const server = http2.createServer().on("stream", (caller, headers) => {
  const [, host, port] = /^\\[?(.+?)\\]?:(\\d+)$/.exec(headers[":authority"]);
  const socket = net.connect({ host, port, allowHalfOpen: true, noDelay: true }, () => {
    caller.respond({ ":status": 200 });
    caller.pipe(socket).pipe(caller);
  });
  socket.on("error", (error) => {
    if (caller.headersSent || caller.closed) caller.destroy(error);
    else caller.respond({ ":status": 502, reason: error.code }, { endStream: true });
  });
  caller.on("error", () => {}).on("close", () => (socket.connecting ? socket.destroy() : socket.destroySoon()));
});
server.emit("connection", stream.Duplex.from({ readable: process.stdin, writable: process.stdout }));
process.stdin.on("end", () => process.exit());
`;

export class Relay {
  readonly #session: ClientHttp2Session;

  constructor(program: Program) {
    // The types of Node lack this documented form.
    const pipes = Duplex.from({ readable: program.stdout, writable: program.stdin } as never);
    this.#session = process.getBuiltinModule("node:http2").connect("http://relay", { createConnection: () => pipes });
    // Its streams report the error.
    for (const it of [this.#session, pipes]) it.on("error", () => undefined);
    program.on("error", (error) => this.#session.destroy(error)).stderr.resume();
  }

  async connect(host: string, port: number): Promise<Duplex> {
    const stream = this.#session.request({ ":method": "CONNECT", ":authority": joinAddress(host, port) });
    const closed = once(stream, "close").then(() => [{ reason: "the relay has ended" }]);
    const [headers] = await Promise.race([once(stream, "response"), closed]);
    if (headers[":status"] === 200) return stream;
    stream.destroy();
    throw new Error(headers.reason);
  }
}
