import type { Socket } from "node:net";

const LINE_MAX = 4096;

/** Takes the first line from a socket, with its line break, and leaves the rest unread. */
export async function readLine(socket: Socket): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  for await (const piece of socket.iterator({ destroyOnReturn: false })) {
    bytes = Buffer.concat([bytes, piece]);
    const end = bytes.indexOf("\n") + 1;
    if (end > 0) {
      socket.unshift(bytes.subarray(end));
      return bytes.subarray(0, end);
    }
    if (bytes.length > LINE_MAX) break;
  }
  throw new Error("the caller did not send a line");
}
