// Moves frames between the packet socket and the `Forwarder`, which delays or drops them. This thread blocks, since
// Node's event loop cannot watch a packet socket.
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { Forwarder } from "./forwarder.ts";
import { awaitReadable, receive, send } from "./linux.ts";

/** An unsegmented packet has up to 64 KiB. */
const FRAME_BYTES_MAX = 65_536 + 64;
/** The most frames read before due frames are sent, so that a flood cannot starve sending. */
const BATCH = 64;
/** Limits each wait: a new configuration may make frames due earlier, and a blocked thread delays process exit. */
const WAIT_MAX_MS = 100;

const socket = workerData as number;
const parent = parentPort as MessagePort;
const forwarder = new Forwarder();
const buffer = Buffer.alloc(FRAME_BYTES_MAX);

parent.postMessage("ready");
for (let nextMs = 0; ; ) {
  awaitReadable(socket, Math.min(nextMs - performance.now(), WAIT_MAX_MS));
  for (let n = 0; n < BATCH; n++) {
    const length = receive(socket, buffer);
    // Check for a new configuration before each frame. A posted configuration then applies to all later frames, so the
    // main thread needs no acknowledgement.
    for (let it = receiveMessageOnPort(parent); it !== undefined; it = receiveMessageOnPort(parent)) {
      forwarder.configure(it.message, performance.now());
    }
    if (length < 0) break;
    forwarder.accept(buffer.subarray(0, length), performance.now());
  }
  nextMs = forwarder.release(performance.now(), (frame) => send(socket, frame));
}
