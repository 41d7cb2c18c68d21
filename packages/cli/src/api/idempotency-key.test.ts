import { ApiClient, type Transport } from "@steppe/api-client";
import { expect, test } from "vitest";
import { withIdempotencyKeys } from "./idempotency-key.ts";

test("each deduplicated write gets a key of its own, and a read gets none", async () => {
  const keys: (string | undefined)[] = [];
  const send: Transport = async ({ headers }) => {
    keys.push(headers?.["idempotency-key"]);
    return { status: 200, headers: {}, body: (async function* () {})() };
  };
  const api = new ApiClient({ transport: withIdempotencyKeys(send) });

  await api.call("DELETE /v1/job/{id}", { id: "web" });
  await api.call("DELETE /v1/job/{id}", { id: "web" });
  await api.call("GET /v1/jobs");

  expect(keys).toEqual([expect.stringMatching(/^[\da-f]{32}$/), expect.stringMatching(/^[\da-f]{32}$/), undefined]);
  expect(keys[0]).not.toBe(keys[1]);
});
