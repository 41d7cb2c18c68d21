import type { NatsConnection } from "@nats-io/transport-node";
import { expect, test } from "vitest";
import { payloadLimit } from "./nats-connection.ts";

test("the last server's payload limit applies during a reconnect", () => {
  const connection: { info: { max_payload: number } | undefined } = { info: { max_payload: 8_000_000 } };
  const limit = payloadLimit(connection as unknown as NatsConnection);
  connection.info = undefined;
  expect(limit()).toBe(8_000_000);
  connection.info = { max_payload: 2_000_000 };
  expect(limit()).toBe(2_000_000);
});
