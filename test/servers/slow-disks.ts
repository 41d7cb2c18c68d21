// Regions whose disks turn slow under load.
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import type { Machine } from "../support/machines.ts";
import { SYNC_CALLS, slowSyncs } from "../support/slow-syncs.ts";

export const TITLES = { nats: "NATS store", journal: "journal", embedded: "embedded log" } as const;
export type Disk = keyof typeof TITLES;

export function slowDisk({ natsPid, process }: Machine, disk: Disk, delayMs: number): Promise<AsyncDisposable> {
  return slowSyncs(disk === "nats" ? natsPid : process.pid, SYNC_CALLS[disk === "journal" ? disk : "fsync"], delayMs);
}

export async function gauge({ http }: Machine, name: string, disk?: Disk): Promise<number> {
  const { body } = await call("GET", `${http}/v1/metrics`);
  return body.Gauges.find(({ Name, Labels }: Json) => Name === name && Labels.disk === disk).Value;
}

/** Waits until the server's health, log and metrics name the disk and a sync time of about `delayMs`. */
export async function expectNamed(server: Machine, disk: Disk, delayMs: number): Promise<void> {
  const text = `the disk of the ${TITLES[disk]} (${server.dataDir}/server/`;
  expect(await server.process.line(({ msg }) => msg.startsWith(text))).toMatchObject({ level: "warn", disk });
  await eventually(`${server.name} reports the sync time`, async () => {
    const { status, body } = await call("GET", `${server.http}/v1/agent/health`);
    const sentence = body.server.message.split("; ").find((it: string) => it.startsWith(text));
    const reported = [
      Number(/a sync takes (\d+) ms$/.exec(sentence)?.[1]),
      await gauge(server, "steppe.disk.sync_ms", disk),
    ];
    // Time in which the server is short of CPU does not count, so a busy machine reports less.
    for (const ms of reported)
      expect(ms / delayMs, body.server.message).toSatisfy((it: number) => it > 0.5 && it < 1.3);
    expect([status, await gauge(server, "steppe.disk.slow", disk)]).toEqual([200, 1]);
  });
}

/** Checks the servers' health again and again while `work` runs. Resolves with the responses that were not 200. */
export async function failedChecks(servers: readonly Machine[], work: () => Promise<unknown>): Promise<string[]> {
  const failed: string[] = [];
  const checks: Promise<unknown>[] = [];
  const check = async ({ http }: Machine) => {
    const { status, text } = await call("GET", `${http}/v1/agent/health`);
    if (status !== 200) failed.push(text);
  };
  const timer = setInterval(() => checks.push(...servers.map(check)), 100);
  await work().finally(() => clearInterval(timer));
  await Promise.all(checks);
  return failed;
}
