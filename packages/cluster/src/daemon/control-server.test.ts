import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { request } from "../http/request.ts";
import { openControls } from "./control-server.ts";
import type { Controls } from "./controls.ts";

test("an idle connection has no timeout, which a chaos run's next request could race with", async () => {
  const server = await openControls();
  onTestFinished(() => server.close());
  server.serve({ cluster: {}, events: [] } as unknown as Controls, () => undefined);

  const { status, headers } = await request("GET", `${server.url}/v1/events`);

  // Node announces a timeout in the header Keep-Alive.
  expect([status, headers.connection, headers["keep-alive"]]).toEqual([200, "keep-alive", undefined]);
});

test("the chaos lock is exclusive, and is released when its holder disconnects", async () => {
  const server = await openControls();
  onTestFinished(() => server.close());
  server.serve({ cluster: { faults: [] } } as unknown as Controls, () => undefined);
  const holder = new AbortController();
  const lock = async (signal: AbortSignal | null = null) =>
    (await fetch(`${server.url}/v1/chaos-lock`, { method: "POST", signal })).status;

  expect([await lock(holder.signal), await lock()]).toEqual([200, 409]);
  holder.abort();
  await eventually(async () => expect(await lock()).toBe(200));
});
