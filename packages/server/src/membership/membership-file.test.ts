import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { devConfig, startServer } from "@steppe/agent";
import { silentLogger } from "@steppe/model";
import { createChannels } from "@steppe/rpc";
import { createClock, createRandom } from "@steppe/runtime";
import { apply } from "@steppe/state";
import { expect, onTestFinished, test, vi } from "vitest";
import { openRegion } from "../replica/open-region.ts";

test.each([
  ["", "is damaged: delete it"],
  ["null", "is damaged: delete it"],
  ['{"format":1,"regions":7}', "is damaged: delete it"],
  ['{"format":1,"createdMs":1,"regions":"","remote":{"join":[],"regions":[7]}}', "is damaged: delete it"],
  ['{"format":2,"createdMs":1,"regions":""}', "upgrade Steppe"],
])("a membership file of %j is refused with the remedy, and the log is closed", async (text, remedy) => {
  const folder = await mkdtemp(join(tmpdir(), "steppe-membership-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await mkdir(join(folder, "server"));
  await writeFile(join(folder, "server/membership.json"), text);
  const clock = createClock();
  const channels = createChannels({ clock, logger: silentLogger });
  onTestFinished(() => channels.close());
  const closeTransport = vi.fn(async () => undefined);
  const started = startServer({
    config: { ...devConfig({}).config, dataDir: folder },
    openRegion: async (needs) => ({ ...(await openRegion(needs)), closeTransport }),
    apply,
    channels,
    listen: vi.fn(),
    httpPort: 0,
    clock,
    random: createRandom(),
    logger: silentLogger,
    onFatal: vi.fn(),
  });
  await expect(started).rejects.toThrow(remedy);
  expect(closeTransport).toHaveBeenCalledOnce();
});
