import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { Capacity } from "@steppe/concurrency";
import { SteppeError, silentLogger } from "@steppe/model";
import { createStepClock, until } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { createWorld } from "../testing/world.ts";

test("a caller that retries at once gets its next refusal only after `Retry-After`", async () => {
  const clock = createStepClock();
  const get = () => Promise.reject(new SteppeError("overloaded", "busy"));
  const { app, served } = createWorld({ clock, answers: { jobs: { get } } });
  const sentAtMs: number[] = [];
  app.addHook("onResponse", async () => void sentAtMs.push(clock.monotonicMs()));
  await app.listen({ host: "127.0.0.1", port: 0 });
  const socket = connect((app.server.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(async () => {
    socket.destroy();
    await app.close();
  });
  const ask = () => {
    socket.write("GET /v1/job/web HTTP/1.1\r\nHost: localhost\r\n\r\n");
    return once(socket, "data").then(String);
  };

  expect(await ask()).toMatch(/^HTTP\/1.1 429 .*Retry-After: 1\r\n/s);
  const second = ask();
  await until("the second request is refused", () => served.length === 2);
  await clock.advance(1_000);

  expect(await second).toMatch(/^HTTP\/1.1 429 /);
  expect(Number(sentAtMs[1]) - Number(sentAtMs[0])).toBe(1_000);
});

test("a websocket counts as an open request until it closes", async () => {
  const capacity = new Capacity(createStepClock(), silentLogger, { limitBytes: 30_000, liveBytes: 0 });
  const { app } = createWorld({ capacity });
  onTestFinished(() => app.close());
  const address = await app.listen({ host: "127.0.0.1", port: 0 });
  const exec = "/v1/client/allocation/00000000-0000-4000-8000-000000000001/exec?task=t&command=%5B%22x%22%5D";
  const open = () => new WebSocket(`${address}${exec}&ws_handshake=true`);
  const first = open();
  await once(first, "open");
  expect(capacity.open).toBe(1);

  await once(open(), "error");
  expect(capacity.refusals.requests).toBe(1);

  first.close();
  await until("the websocket has closed", () => capacity.open === 0);
});
