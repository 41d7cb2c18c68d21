import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { formatHistory, parseHistory } from "@steppe/checkers";
import { expect, onTestFinished, test } from "vitest";
import type { ClientContext } from "./context.ts";
import { Prober } from "./prober.ts";

const HOUR_MS = 3_600_000;

test("a started probe records a valid history, with different clients for overlapping attempts", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const nextResponse = async (): Promise<ServerResponse> => (await once(server, "request"))[1];
  let clock = 0;
  const { signal } = new AbortController();
  const context = { target: {}, signal, now: () => clock++ } as ClientContext;
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const prober = new Prober(context, { name: "shop", url, intervalMs: HOUR_MS, timeoutMs: HOUR_MS }, []);

  await Promise.all([prober.attempt(), nextResponse().then((it) => it.end())]);
  prober.start();
  const slow = await nextResponse();
  await Promise.all([prober.attempt(), nextResponse().then((it) => it.end())]);
  slow.writeHead(503).end();
  await prober.stop();

  expect(parseHistory(formatHistory(prober.history))).toMatchObject([
    { client: "shop#2", key: "shop", start: 2, end: 3, outcome: "ok", result: null },
    { client: "shop#1", key: "shop", start: 1, end: 4, outcome: "failed", error: "status 503" },
  ]);
  expect(prober.isPassing).toBe(true);
});
