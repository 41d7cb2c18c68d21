// Relays the input and output of `alloc exec` between the caller and the command, as the API's JSON messages.
import type { ExecProcess } from "../drivers/driver.ts";
import type { CallContext } from "./request-server.ts";

interface InputMessage {
  readonly stdin?: { readonly data?: string; readonly close?: boolean };
  readonly tty_size?: { readonly height?: number; readonly width?: number };
}

/** The limit on output that the caller has not read yet. Beyond it, the command blocks. */
const OUTPUT_BYTES_MAX = 2 ** 20;
/** The limit on unread input, beyond which the command is killed. Agents of earlier releases have no flow control. */
const INPUT_MIB_MAX = 256;
/** How much input is read between two acknowledgements. */
const ACKNOWLEDGE_BYTES = 256 * 1024;

/** With `acknowledges`, the output includes `{"read":N}`: the total bytes of input messages consumed by the command. */
export async function* execInTask(
  process: ExecProcess,
  { signal, input }: CallContext,
  acknowledges = false,
): AsyncGenerator<Uint8Array, void> {
  const queue: (Uint8Array | undefined)[] = [];
  let wake: () => void = () => undefined;
  /** The bytes queued since the queue was last empty. */
  let bytes = 0;
  let room: PromiseWithResolvers<void> | undefined;
  let isStopped = false;
  const push = (message: object | undefined) => {
    const chunk = message && Buffer.from(JSON.stringify(message));
    queue.push(chunk);
    bytes += chunk?.length ?? 0;
    wake();
    if (bytes >= OUTPUT_BYTES_MAX) room ??= Promise.withResolvers();
    return room?.promise;
  };
  const makeRoom = () => {
    room?.resolve();
    [bytes, room] = [0, undefined];
  };
  const stop = () => {
    isStopped = true;
    process.kill();
    makeRoom();
  };
  signal.addEventListener("abort", stop);
  process.output((stream, data) => {
    if (!isStopped) return push({ [stream]: data === undefined ? { close: true } : { data: base64(data) } });
  });
  process.exited.then(({ exitCode }) => {
    push({ exited: true, result: { exit_code: exitCode } });
    push(undefined);
  });
  // Malformed or excessive input is the caller's fault. Report the error on stderr and kill the command.
  feed(process, input, (read) => acknowledges && push({ read })).catch((error: Error) => {
    push({ stderr: { data: base64(Buffer.from(`${error.message}\n`)) } });
    process.kill();
  });
  // An empty chunk signals that the command has started, so the caller may send input.
  yield new Uint8Array(0);
  try {
    for (;;) {
      while (queue.length > 0) {
        const next = queue.shift();
        if (next === undefined) return;
        yield next;
      }
      makeRoom();
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  } finally {
    signal.removeEventListener("abort", stop);
    stop();
  }
}

async function feed(
  process: ExecProcess,
  input: CallContext["input"],
  acknowledge: (read: number) => void,
): Promise<void> {
  let [received, read, acknowledged] = [0, 0, 0];
  const take = (bytes: number) => {
    read += bytes;
    if (read - acknowledged < ACKNOWLEDGE_BYTES) return;
    acknowledged = read;
    acknowledge(read);
  };
  acknowledge(0);
  for await (const message of input.messages()) {
    const { stdin, tty_size: size } = JSON.parse(Buffer.from(message).toString("utf8")) as InputMessage;
    const { length } = message;
    received += length;
    if (received - read > INPUT_MIB_MAX * 2 ** 20)
      throw new Error(`the command has left more than ${INPUT_MIB_MAX} MiB of its input unread`);
    if (stdin?.data) process.write(Buffer.from(stdin.data, "base64"), () => take(length));
    else take(length);
    if (stdin?.close === true) process.closeInput();
    if (size !== undefined) process.resize(size.height ?? 0, size.width ?? 0);
  }
}

function base64(data: Uint8Array): string {
  return Buffer.from(data).toString("base64");
}
