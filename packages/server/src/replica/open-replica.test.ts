import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { devConfig } from "@steppe/agent";
import { LogGapError } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createClock, createRandom } from "@steppe/runtime";
import { apply, State } from "@steppe/state";
import { assert, expect, onTestFinished, test } from "vitest";
import { openRegion } from "./open-region.ts";
import { openReplica } from "./open-replica.ts";

test.each(["succeeds", "fails"])("a server restarts only after its own restore %s", async (outcome) => {
  const config = { ...devConfig().config, dataDir: await mkdtemp(join(tmpdir(), "steppe-restore-")) };
  const [logEnded, restart] = [Promise.withResolvers<Error>(), Promise.withResolvers<Error>()];
  const events: string[] = [];
  const { replica, replace } = await openReplica({
    config,
    apply,
    clock: createClock(),
    random: createRandom(),
    logger: silentLogger,
    onFatal(error) {
      events.push("restart");
      restart.resolve(error);
    },
    async openRegion(needs) {
      const region = await openRegion(needs);
      // On NATS, the server can notice that the old log is sealed before the new one is created.
      const slowReplace = async (state: State) => {
        assert(region.replace);
        const index = await region.replace(state);
        await logEnded.promise;
        events.push("restore ends");
        if (outcome === "fails") throw new Error("NATS is down");
        return index;
      };
      return { ...region, replace: slowReplace };
    },
  });
  onTestFinished(async () => {
    await replica.close();
    await rm(config.dataDir, { recursive: true });
  });
  replica.applier.onFatal(logEnded.resolve);

  const [{ status }] = await Promise.allSettled([replace?.(new State())]);

  expect(status).toBe(outcome === "fails" ? "rejected" : "fulfilled");
  expect(await restart.promise).toBeInstanceOf(LogGapError);
  expect(events).toEqual(["restore ends", "restart"]);
});
