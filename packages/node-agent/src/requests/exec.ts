// Relays the input and output of `alloc exec` between the caller and the command, as the API's JSON messages.
import type { ExecProcess } from "../drivers/driver.ts";
import type { CallContext } from "./request-server.ts";

interface InputMessage {
  readonly stdin?: { readonly data?: string; readonly close?: boolean };
  readonly tty_size?: { readonly height?: number; readonly width?: number };
}

/** The limit on output that the caller has not read yet. Beyond it, the command blocks. */
const OUTPUT_BYTES_MAX = 2 ** 20;
/** The limit on unread input, beyond which the command is killed. A caller need not use flow control. */
const INPUT_MIB_MAX = 256;
/** How much input is read between two acknowledgements. */
const ACKNOWLEDGE_BYTES = 256 * 1024;

/** What the caller asks for. */
export interface ExecOptions {
  /** The output includes `{"read":N}`: the total bytes of input messages consumed by the command. */
  readonly acknowledge?: boolean;
  /**
   * Input comes in batches: a number, counted from 0, and then each message after a zero byte. Batches may arrive in any
   * order, and more than once. The first chunk of the output confirms this with `{"numbered":true}`.
   */
  readonly numbered?: boolean;
}

export async function* execInTask(
  process: ExecProcess,
  { signal, input }: CallContext,
  { acknowledge = false, numbered = false }: ExecOptions = {},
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
  const messages = numbered ? inOrder(input.messages()) : input.messages();
  // Malformed or excessive input is the caller's fault. Report the error on stderr and kill the command.
  feed(process, messages, (read) => acknowledge && push({ read })).catch((error: Error) => {
    push({ stderr: { data: base64(Buffer.from(`${error.message}\n`)) } });
    process.kill();
  });
  // The first chunk signals that the command has started, so the caller may send input.
  yield Buffer.from(numbered ? JSON.stringify({ numbered }) : "");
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
  messages: AsyncIterable<Uint8Array>,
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
  for await (const message of messages) {
    const { stdin, tty_size: size } = JSON.parse(Buffer.from(message).toString("utf8")) as InputMessage;
    const { length } = message;
    received += length;
    checkUnread(received - read);
    if (stdin?.data) process.write(Buffer.from(stdin.data, "base64"), () => take(length));
    else take(length);
    if (stdin?.close === true) process.closeInput();
    if (size !== undefined) process.resize(size.height ?? 0, size.width ?? 0);
  }
}

/** Yields the messages of each numbered batch once, in order. */
async function* inOrder(batches: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const early = new Map<number, Uint8Array>();
  let [expected, earlyBytes] = [0, 0];
  for await (const batch of batches) {
    const number = Number.parseInt(Buffer.from(batch.subarray(0, 16)).toString("latin1"), 10);
    if (Number.isNaN(number)) throw new Error("a batch of input does not begin with its number");
    if (number < expected || early.has(number)) continue;
    early.set(number, batch);
    earlyBytes += batch.length;
    checkUnread(earlyBytes);
    for (let next = early.get(expected); next !== undefined; next = early.get(expected)) {
      early.delete(expected++);
      earlyBytes -= next.length;
      yield* messagesOf(next);
    }
  }
}

function* messagesOf(batch: Uint8Array): Generator<Uint8Array, void> {
  for (let at = batch.indexOf(0); at >= 0; ) {
    const end = batch.indexOf(0, at + 1);
    yield batch.subarray(at + 1, end < 0 ? undefined : end);
    at = end;
  }
}

function checkUnread(bytes: number): void {
  if (bytes > INPUT_MIB_MAX * 2 ** 20)
    throw new Error(`the command has left more than ${INPUT_MIB_MAX} MiB of its input unread`);
}

function base64(data: Uint8Array): string {
  return Buffer.from(data).toString("base64");
}
