import { mkdir, mkdtemp, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AgentConfig, devConfig } from "@steppe/agent";
import { silentLogger } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type RegionConnection, RegionOpener } from "./open-region.ts";

const needs = { clock: createClock(), random: createRandom(), logger: silentLogger };

describe("RegionOpener with an embedded log", () => {
  let config: AgentConfig;

  beforeEach(async () => {
    config = { ...devConfig().config, dataDir: await mkdtemp(join(tmpdir(), "steppe-open-")) };
  });
  afterEach(async () => await rm(config.dataDir, { recursive: true }));

  async function close({ bus, log }: RegionConnection): Promise<void> {
    await bus.close();
    await log.close();
  }

  test("reopening a closed region opens the same log", async () => {
    const regions = new RegionOpener(config, silentLogger);
    const first = await regions.open({ ...needs, config });
    await first.log.append(new Uint8Array(0));
    await close(first);
    const second = await regions.open({ ...needs, config });
    expect(await second.log.lastIndex()).toBe(1);
    await close(second);
    await regions.close();
  });

  test("closing an unused opener releases the log", async () => {
    await new RegionOpener(config, silentLogger).close();
    const regions = new RegionOpener(config, silentLogger);
    await close(await regions.open({ ...needs, config }));
  });

  test("another region's data directory is refused and left unchanged", async () => {
    const regions = new RegionOpener(config, silentLogger);
    const open = await regions.open({ ...needs, config });
    const claim = { Kind: { $case: "ClaimLease", value: { Holder: `a.${config.region}` } } } as const;
    await open.log.append(Entry.encode(Entry.create({ Commands: [claim] })).finish());
    await close(open);
    const elsewhere = { ...config, region: "mars" };
    await expect(new RegionOpener(elsewhere, silentLogger).open({ ...needs, config: elsewhere })).rejects.toThrow(
      `the data directory belongs to the region of server a.${config.region}, not to mars: correct region or data_dir`,
    );
    await close(await regions.open({ ...needs, config }));
  });

  test.each(["empty", "missing"])("a log that is %s is refused if it has snapshots", async (state) => {
    const folder = join(config.dataDir, "server");
    await mkdir(join(folder, "snapshots"), { recursive: true });
    await writeFile(join(folder, "snapshots/0000000000000007.snapshot"), "");
    if (state === "empty") await writeFile(join(folder, "log.db"), "");
    const regions = new RegionOpener(config, silentLogger);
    await expect(regions.open({ ...needs, config })).rejects.toThrow(/log\.db is missing or empty/);
  });

  test.each([0, 1, 100, 4096, "nothing"] as const)(
    "a log without snapshots that is truncated to %s is refused at every start",
    async (size) => {
      const regions = new RegionOpener(config, silentLogger);
      await close(await regions.open({ ...needs, config }));
      const path = join(config.dataDir, "server/log.db");
      await (size === "nothing" ? rm(path) : truncate(path, size));
      for (const _ of [1, 2])
        await expect(regions.open({ ...needs, config })).rejects.toThrow(/missing or empty|damaged/);
    },
  );

  test("an empty log from a crashed first start is accepted, even beside a keyring", async () => {
    await mkdir(join(config.dataDir, "server/keyring"), { recursive: true });
    await writeFile(join(config.dataDir, "server/log.db"), "");
    await close(await new RegionOpener(config, silentLogger).open({ ...needs, config }));
  });

  test("an error in opening the log is reported to the caller of open", async () => {
    const regions = new RegionOpener(config, silentLogger);
    const open = await regions.open({ ...needs, config });
    const another = new RegionOpener(config, silentLogger);
    await expect(another.open({ ...needs, config })).rejects.toThrow(/open/);
    await another.close();
    await close(open);
  });
});
