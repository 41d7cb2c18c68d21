import { realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { execProcess } from "../drivers/exec-process.ts";
import { contextOf } from "../testing/fixtures.ts";
import { type ExecOptions, execInTask } from "./exec.ts";
import type { CallContext } from "./request-server.ts";

const MIB = 2 ** 20;

interface Output {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly result?: { readonly exit_code: number };
}

function exec(
  script: string,
  messages: () => AsyncGenerator<Uint8Array, void> = async function* () {},
  options: ExecOptions = {},
) {
  const context = contextOf(realpathSync(tmpdir()), { env: { PATH: process.env.PATH ?? "" } });
  const command = execProcess(context, "/bin/sh", ["-c", script], false);
  const caller = new AbortController();
  onTestFinished(() => caller.abort());
  const chunks = execInTask(command, { signal: caller.signal, input: { messages } as CallContext["input"] }, options);
  return { command, caller, chunks };
}

async function* outputOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Output> {
  for await (const chunk of chunks) if (chunk.length > 0) yield JSON.parse(Buffer.from(chunk).toString());
}

async function allOf(chunks: AsyncIterable<Uint8Array>): Promise<Output[]> {
  const output: Output[] = [];
  for await (const it of outputOf(chunks)) output.push(it);
  return output;
}

const bytesOf = (stream: Output["stdout"]) => Buffer.from(stream?.data ?? "", "base64");

test("a slow reader applies backpressure to the command, and gets all of its output", async () => {
  const { command, chunks } = exec(`head -c ${16 * MIB} /dev/zero`);
  let [taken, given, aheadMax] = [0, 0, 0];
  command.output((_, data) => {
    given += data?.length ?? 0;
  });
  for await (const { stdout } of outputOf(chunks)) {
    taken += bytesOf(stdout).length;
    aheadMax = Math.max(aheadMax, given - taken);
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  }
  expect(taken).toBe(16 * MIB);
  expect(aheadMax).toBeLessThan(2 * MIB);
});

test("a command that is blocked on its output is killed when the caller disconnects", async () => {
  const { command, caller, chunks } = exec("cat /dev/zero");
  const heldBack = Promise.withResolvers<void>();
  const { output } = command;
  command.output = (listener) =>
    output((stream, data) => {
      const room = listener(stream, data);
      if (room !== undefined) heldBack.resolve();
      return room;
    });
  await chunks.next();
  await heldBack.promise;
  caller.abort();
  expect(await command.exited).toEqual({ exitCode: 128 });
});

test("a command that leaves more than 256 MiB of input unread is killed, with a message", async () => {
  const message = Buffer.from(JSON.stringify({ stdin: { data: Buffer.alloc(4 * MIB).toString("base64") } }));
  const { chunks } = exec("sleep 600", async function* () {
    for (let n = 0; n < 66; n++) yield message;
  });
  const output = await allOf(chunks);
  expect(output.map(({ stderr }) => bytesOf(stderr)).join("")).toContain("256 MiB");
  expect(output.at(-1)?.result).toEqual({ exit_code: 128 });
});

test("the messages of numbered batches take effect once and in order, however the batches arrive", async () => {
  const text = (it: string) => ({ stdin: { data: Buffer.from(it).toString("base64") } });
  const sent = [
    [text("a"), { tty_size: { height: 24, width: 80 } }],
    [text("b")],
    [text("c")],
    [{ stdin: { close: true } }],
  ];
  const arrive = async function* () {
    for (const number of [3, 2, 2, 0, 0, 1, 2])
      yield Buffer.from([number, ...(sent[number] ?? [])].map((it) => JSON.stringify(it)).join("\0"));
  };
  const { command, chunks } = exec("cat", arrive, { numbered: true });
  const effects: string[] = [];
  const { write } = command;
  command.resize = (rows, columns) => void effects.push(`${rows}x${columns}`);
  command.write = (data, taken) => {
    effects.push(String(data));
    write(data, taken);
  };
  const output = await allOf(chunks);

  expect(output[0]).toEqual({ numbered: true });
  expect(effects).toEqual(["a", "24x80", "b", "c"]);
  expect(output.map(({ stdout }) => bytesOf(stdout)).join("")).toBe("abc");
});

test("a command is killed if more than 256 MiB of input wait for a missing batch", async () => {
  const arrive = async function* () {
    const content = Buffer.alloc(4 * MIB);
    for (let number = 1; number < 66; number++) yield Buffer.concat([Buffer.from(`${number}\0`), content]);
  };
  const output = await allOf(exec("sleep 600", arrive, { numbered: true }).chunks);

  expect(output.map(({ stderr }) => bytesOf(stderr)).join("")).toContain("256 MiB");
});
