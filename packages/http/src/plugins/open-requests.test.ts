import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { SteppeError } from "@steppe/model";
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
