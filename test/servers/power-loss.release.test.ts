// Steppe's own durability on disks that lose power, or are slow, full or failing. The NATS nodes do not sync, so
// only the journals keep the writes.
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runChaos } from "@steppe/chaos";
import { Cluster, type ClusterOptions } from "@steppe/cluster/testing";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { beforeAll, expect, test, vi } from "vitest";

const MUTANT = { NODE_OPTIONS: `--require=${join(import.meta.dirname, "journal-mutant.cjs")}` };

// A local cluster configures its NATS nodes to sync. This nats-server puts NATS's own default back.
beforeAll(() => {
  const folder = mkdtempDisposableSync(join(tmpdir(), "steppe-nats-"));
  const path = join(folder.path, "nats-server");
  const script = `#!/bin/sh
[ "$1" = -c ] && sed -i 's/"sync_interval": "always"/"sync_interval": "2m"/' "$2"
exec '${findNatsServer()}' "$@"
`;
  writeFileSync(path, script, { mode: 0o755 });
  vi.stubEnv("NATS_SERVER", path);
  return () => folder.remove();
});

async function lostWrites(steps: string[], env: ClusterOptions["env"] = () => ({})) {
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 3,
    natsNodes: 3,
    clients: 0,
    lossyDisks: true,
    env,
  });
  // The first variable waits for the region's keyring, which can take until the first step.
  await cluster.region("us").request("PUT", "/v1/var/first", { Items: { a: "1" } });
  const timed = steps.map((it, n) => ({ do: it, atMs: 2_000 + 6_000 * n, forMs: 3_000, settle: n > 0 }));
  const { verdict, error, ledger, faults } = await runChaos(cluster, {
    steps: timed,
    durationMs: 6_000 * steps.length + 4_000,
    expect: { maxUncheckedWrites: 0 },
  });
  expect([error, ledger?.acknowledged]).toEqual([undefined, expect.toSatisfy((it) => it > 20)]);
  expect(faults.filter(({ hasHit }) => !hasHit)).toEqual([]);
  return { verdict, lost: ledger?.lost };
}

test("three servers lose no acknowledged write in a power loss of one, and then of all", async () => {
  const steps = ["power-loss us/server-1", "power-loss us/nats-1 -seed 1", "power-loss us", "power-loss us -seed 2"];
  expect(await lostWrites(steps)).toEqual({ verdict: "passed", lost: 0 });
});

test.for(["slow-disk @ -latency 200ms", "fill-disk @", "fail-disk @", "fail-disk @ -writes"])(
  "three servers lose no acknowledged write under %s, on one and on all, and in a later power loss",
  async (fault) => {
    const steps = [fault.replace("@", "us/server-1"), fault.replace("@", "us"), "power-loss us"];
    expect(await lostWrites(steps)).toEqual({ verdict: "passed", lost: 0 });
  },
);

test("servers that do not sync their journals are caught", async () => {
  const { verdict, lost } = await lostWrites(["power-loss us"], () => MUTANT);
  expect(verdict).toBe("violated");
  expect(lost).toBeGreaterThan(0);
});
