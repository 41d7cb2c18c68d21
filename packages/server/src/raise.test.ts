// test/upgrade tries the same with real servers, on the data and beside the processes of earlier releases.
import { createLocalBus } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { ClaimLease, Member, MemberList } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { createStepClock } from "@steppe/runtime/internal";
import { apply, decodeSnapshot, LOG_VERSION } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { assert, expect, onTestFinished, test, vi } from "vitest";
import { MEMBERS } from "./membership/membership.ts";
import { raiseBeforeServing, untilRaised } from "./raise.ts";
import { openReplica } from "./replica/open-replica.ts";
import type { ServerSettings } from "./settings.ts";
import { MemoryLog } from "./testing/memory-log.ts";

const config = { region: "eu" } as ServerSettings;

/** A region whose log is new, or was used at `logVersion`. */
async function region(logVersion?: number) {
  const [log, clock] = [new MemoryLog(), createStepClock()];
  const ledger = new Ledger(0);
  if (logVersion !== undefined) {
    ledger.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "old.eu" }) });
    ledger.run({ $case: "RaiseLogVersion", value: { Version: logVersion } });
  }
  for (const entry of ledger.entries) await log.append(entry);
  const logger = { ...silentLogger, error: vi.fn() };
  const bus = createLocalBus(clock, logger);
  const openRegion = async () => ({ log, bus, kind: "memory", closeTransport: async () => undefined });
  const open = async () => {
    const parts = { config, clock, logger, random: createRandom() };
    const opened = await openReplica({ ...parts, openRegion, apply, onFatal: assert.ifError });
    onTestFinished(() => opened.replica.applier.close());
    return opened;
  };
  return {
    log,
    logger,
    open,
    saved: vi.spyOn(log, "saveSnapshot"),
    /** `servesAt` is the log version at which the server began to serve. */
    async start(Name: string) {
      const opened = await open();
      const self = Member.create({ Name, Tags: { log_version: String(LOG_VERSION) } });
      const server: { servesAt?: number } = {};
      void raiseBeforeServing({ config, opened, self, clock, logger }, new AbortController().signal).then(() => {
        server.servesAt = opened.replica.view.logVersion;
      });
      return server;
    },
    /** Meanwhile a server of `release`, if given, announces itself. */
    async pass(seconds: number, release?: string) {
      const Members = [Member.create({ Name: "old.eu", Status: "alive", Tags: { steppe: release ?? "" } })];
      for (let n = 0; n < seconds; n++) {
        if (release !== undefined) bus.publish(MEMBERS, MemberList.encode({ Members, Brief: false }).finish());
        await clock.advance(1000);
      }
    },
  };
}

test("a new log begins at the current version, without a snapshot", async () => {
  const { start, pass, log, saved } = await region();
  const server = await start("a.eu");
  await pass(1);
  expect([server.servesAt, await log.lastIndex()]).toEqual([LOG_VERSION, 1]);
  expect(saved).not.toHaveBeenCalled();
});

test("a log of the previous release keeps its version", async () => {
  const { start, pass, log } = await region(18);
  const server = await start("a.eu");
  await pass(5);
  expect([server.servesAt, await log.lastIndex()]).toEqual([18, 2]);
});

test("three servers raise an older log beside the previous release, and one uploads a snapshot", async () => {
  const { start, pass, log, saved } = await region(17);
  const servers = await Promise.all(["a.eu", "b.eu", "c.eu"].map(start));
  await pass(5, "0.5.0");
  expect(servers.map(({ servesAt }) => servesAt)).toEqual([18, 18, 18]);
  expect(saved).toHaveBeenCalledOnce();
  expect(decodeSnapshot((await log.loadSnapshot())?.data ?? new Uint8Array()).logVersion).toBe(18);
});

test("nothing serves or writes while an older server runs, which is named", async () => {
  const { start, open, pass, log, logger } = await region(17);
  const [server, schedule] = [await start("a.eu"), vi.fn()];
  void untilRaised((await open()).replica).then(schedule);
  await pass(20, "0.4.0");
  expect([server.servesAt, await log.lastIndex()]).toEqual([undefined, 2]);
  expect(schedule).not.toHaveBeenCalled();
  expect(logger.error).toHaveBeenCalledExactlyOnceWith({}, expect.stringContaining("server old.eu runs Steppe 0.4.0"));

  await pass(5);
  expect(server.servesAt).toBe(18);
  expect(schedule).toHaveBeenCalled();
});

test("a server that was killed between its raise and the snapshot uploads that at its next start", async () => {
  const { start, pass, log, saved } = await region(17);
  saved.mockReturnValueOnce(new Promise(() => undefined));
  const killed = await start("a.eu");
  await pass(5);
  expect([killed.servesAt, await log.lastIndex(), await log.loadSnapshot()]).toEqual([undefined, 3, undefined]);

  const restarted = await start("a.eu");
  await pass(1);
  expect([restarted.servesAt, await log.lastIndex(), (await log.loadSnapshot())?.index]).toEqual([18, 3, 3]);
});
