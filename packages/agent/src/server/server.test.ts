import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { LogGapError } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { SchedulerConfiguration } from "@steppe/proto";
import { createChannels } from "@steppe/rpc";
import { createClock, createRandom } from "@steppe/runtime";
import { openRegion } from "@steppe/server";
import { apply, type State } from "@steppe/state";
import { assert, expect, onTestFinished, test } from "vitest";
import { devConfig } from "../config/index.ts";
import { startServer } from "./server.ts";

test.each(["succeeds", "fails"])("a server closes only after its restore %s, and refuses another", async (outcome) => {
  const dataDir = await mkdtemp(join(tmpdir(), "steppe-restore-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const clock = createClock();
  const channels = createChannels({ clock, logger: silentLogger });
  onTestFinished(() => channels.close());
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const restart = Promise.withResolvers<Error>();
  const events: string[] = [];
  const server = await startServer({
    config: { ...devConfig().config, dataDir },
    apply,
    channels,
    clock,
    random: createRandom(),
    logger: silentLogger,
    httpPort: 0,
    onFatal: restart.resolve,
    listen: async () => ({ port: 0, close: async () => void events.push("gRPC closes") }),
    async openRegion(needs) {
      const region = await openRegion(needs);
      return {
        ...region,
        closeTransport: async () => void events.push("log closes"),
        async replace(state) {
          assert(region.replace);
          begun.resolve();
          await released.promise;
          const index = await region.replace(state);
          // On NATS, the server can notice that the old log is sealed before the new one is created.
          await restart.promise;
          events.push("restore ends");
          if (outcome === "fails") throw new Error("NATS is down");
          return index;
        },
      };
    },
  });
  await server.opened.replica.proposer.barrier();
  const file = await buffer(server.snapshots.save());
  const restore = () => server.snapshots.restore(Readable.from([file]));

  const restored = Promise.allSettled([restore()]);
  await begun.promise;
  const closed = server.close();
  await expect(restore()).rejects.toThrow("the snapshot was not restored");
  // Once leadership and workers have stopped, only the restore delays the close.
  await Promise.all([server.leadership.stop(), server.workers.stop()]);
  await setImmediate();
  released.resolve();
  await closed;

  expect(await restored).toMatchObject([{ status: outcome === "fails" ? "rejected" : "fulfilled" }]);
  expect(await restart.promise).toBeInstanceOf(LogGapError);
  expect(events).toEqual(["restore ends", "gRPC closes", "log closes"]);
});

test("a server stores default_scheduler_config before it listens, and keeps what an operator sets later", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "steppe-scheduler-"));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const clock = createClock();
  const channels = createChannels({ clock, logger: silentLogger });
  onTestFinished(() => channels.close());
  const { config } = devConfig();
  const spread = SchedulerConfiguration.create({ SchedulerAlgorithm: "spread" });
  let state: State | undefined;
  const atListen: (string | undefined)[] = [];
  const start = () =>
    startServer({
      config: { ...config, dataDir, server: { ...config.server, defaultSchedulerConfig: spread } },
      apply(to, index, entry) {
        state = to;
        return apply(to, index, entry);
      },
      channels,
      clock,
      random: createRandom(),
      logger: silentLogger,
      httpPort: 0,
      onFatal: assert.ifError,
      openRegion,
      async listen() {
        atListen.push(state?.schedulerConfiguration.SchedulerAlgorithm);
        return { port: 0, close: async () => undefined };
      },
    });

  const first = await start();
  const value = { Config: { ...spread, SchedulerAlgorithm: "binpack" }, CheckIndex: false, ModifyIndex: 0 };
  await first.opened.replica.proposer.propose({ $case: "SetSchedulerConfiguration", value });
  await first.close();
  expect(atListen).toEqual(["spread"]);

  const second = await start();
  await second.opened.replica.proposer.barrier();
  await second.close();
  expect(second.opened.replica.view.schedulerConfiguration.SchedulerAlgorithm).toBe("binpack");
});
