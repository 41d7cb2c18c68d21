import { SteppeError, silentLogger } from "@steppe/model";
import type { ClientInputRequest, ClientInputResponse } from "@steppe/proto";
import { createStepClock, eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { createWorld } from "../testing/world.ts";
import { sendInput } from "./terminal-sending.ts";

const EXEC = "/v1/client/allocation/00000000-0000-4000-8000-000000000001/exec?task=t&command=%5B%22x%22%5D";
const TAKEN = { Missed: false };
const messagesOf = (count: number) =>
  Array.from({ length: count }, (_, n) =>
    JSON.stringify({ stdin: { data: Buffer.alloc(2048, n).toString("base64") } }),
  );

/** Sends the messages to a node agent that answers no call. */
async function session(messages: readonly string[]) {
  const arrived: string[] = [];
  const input = ({ Data }: ClientInputRequest) =>
    new Promise<ClientInputResponse>(() => {
      arrived.push(Buffer.from(Data).toString());
    });
  const open = async function* () {
    yield { Data: Buffer.from('{"numbered":true}') };
    await new Promise(() => {});
  };
  const { app } = createWorld({ answers: { clientCalls: { open, input } } });
  onTestFinished(() => app.close());
  const socket = new WebSocket(`${await app.listen({ host: "127.0.0.1", port: 0 })}${EXEC}`);
  socket.onopen = () => {
    for (const message of messages) socket.send(message);
  };
  return { arrived };
}

test("500 kB of input, a resize and the close all leave within one round trip", async () => {
  const messages = [...messagesOf(245), '{"tty_size":{"height":24,"width":80}}', '{"stdin":{"close":true}}'];
  const { arrived } = await session(messages);

  const batches = () => arrived.map((it) => it.split("\0"));
  await eventually(() => expect(batches().flatMap((it) => it.slice(1))).toEqual(messages));
  expect(batches().map(([number]) => Number(number))).toEqual([...arrived.keys()]);
});

/** Sends endless input of `bytes` a message. */
function flood(bytes: number, deliver: (number: number) => Promise<ClientInputResponse>, areWaiting = false) {
  const [clock, session] = [createStepClock(), new AbortController()];
  const message = Buffer.alloc(bytes, "x");
  const input = { next: async () => message, nextIfReady: () => (areWaiting ? message : undefined) };
  const numbers: number[] = [];
  const record = (data: Uint8Array) => {
    const number = Number.parseInt(Buffer.from(data).toString(), 10);
    numbers.push(number);
    return deliver(number);
  };
  sendInput(input, record, { clock, logger: silentLogger }, session.signal).catch(() => undefined);
  onTestFinished(() => session.abort());
  return { clock, session, numbers };
}

test.each([
  [2048, true, 16],
  [2048, false, 512],
  [1, false, 1024],
])(
  "with messages of %d bytes (waiting: %s), %d calls leave while the first is unanswered",
  async (bytes, areWaiting, calls) => {
    const deliver = (number: number) => (number === 0 ? new Promise<never>(() => {}) : Promise.resolve(TAKEN));
    const { clock, numbers } = flood(bytes, deliver, areWaiting);
    await clock.advance(60_000);

    expect(numbers).toHaveLength(calls);
  },
);

test.each<[string, () => Promise<ClientInputResponse>]>([
  ["fails", () => Promise.reject(new SteppeError("no-path-to-region", "No path to region"))],
  ["reaches no server that has the session", async () => ({ Missed: true })],
])("a call that %s is repeated with its number, until the session ends", async (_, fail) => {
  const { clock, session, numbers } = flood(2 ** 19, async (number) => (number === 0 ? await fail() : TAKEN));
  await clock.advance(0);
  await clock.advance(100);
  await clock.advance(200);
  expect(numbers).toEqual([0, 1, 0, 0]);

  session.abort();
  await clock.advance(60_000);
  expect(numbers).toHaveLength(4);
});
