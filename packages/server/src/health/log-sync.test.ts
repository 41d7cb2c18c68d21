import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Logger, silentLogger } from "@steppe/model";
import { expect, onTestFinished, test } from "vitest";
import type { ServerSettings } from "../settings.ts";
import { logWhetherSynced, observeLogSync } from "./log-sync.ts";

/** The monitoring port of a node that syncs each entry. */
async function monitoringOf(version: string): Promise<string> {
  const varz = JSON.stringify({ version, jetstream: { config: { sync_always: true } } });
  const server = createServer((_, response) => response.end(varz)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function observe(monitoring: readonly string[], ownVersion?: string, durability = "majority") {
  const config = { nats: { replicas: 2, monitoring }, server: { durability } } as unknown as ServerSettings;
  const ownNats = ownVersion === undefined ? undefined : { version: () => ownVersion };
  const warnings: string[] = [];
  const logger: Logger = { ...silentLogger, warn: (_, text) => void warnings.push(text) };
  await logWhetherSynced(config, ownNats, logger);
  return [await observeLogSync(config, ownNats), ...warnings];
}

const IGNORES = expect.stringMatching(
  /^nats-server 2\.12\.15 confirms an entry even if its sync fails.*2\.14 or later/,
);

test("a server's own nats-server counts as synced only if its version notices a failed sync", async () => {
  expect(await observe([], "2.14.0")).toEqual(["always"]);
  expect(await observe([], "2.12.15")).toEqual(["unknown", IGNORES]);
  expect(await observe([], "2.12.15", "journal")).toEqual(["interval", expect.stringContaining("does not sync")]);
});

test("an outside NATS counts as synced only if every node's version notices a failed sync", async () => {
  const [current, old] = [await monitoringOf("2.15.1"), await monitoringOf("2.12.15")];
  expect(await observe([current, current])).toEqual(["always"]);
  expect(await observe([current, old])).toEqual(["unknown", IGNORES]);
  expect(await observe([current])).toEqual(["unknown"]);
});
