// An operator's snapshot restores a region's state under a larger index, and wakes blocking queries. Catches: a
// restore that some server or worker misses, an index that goes back, and a damaged file that is accepted.

import { copyFile, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { expectJobs, register, steppe } from "./snapshots.ts";

test.each([
  { kind: "embedded log", natsNodes: 0, servers: 1 },
  { kind: "JetStream", natsNodes: 1, servers: 2 },
] as const)(
  "a restore on the $kind brings back the saved state under a larger index ($servers servers)",
  async ({ natsNodes, servers }) => {
    await using cluster = await Cluster.start({ regions: ["us"], servers, workers: 1, clients: 0, natsNodes });
    const region = cluster.region("us");
    const [first] = region.servers as [ClusterProcess];
    const file = join(cluster.folder, "us.snapshot");
    await register(first, "kept");
    expect(await steppe("operator", "snapshot", "save", "-address", first.http, file)).toContain(
      "saved region us at index",
    );
    expect(await steppe("operator", "snapshot", "inspect", file)).toMatch(/jobs +1\n/);
    const last = await register(first, "dropped");
    const waiting = call<Json[]>("GET", `${first.http}/v1/jobs?index=${last}&wait=10m`);

    const damaged = `${file}-damaged`;
    await copyFile(file, damaged);
    const bytes = await readFile(damaged);
    bytes[bytes.length - 100] = (bytes[bytes.length - 100] as number) ^ 1;
    await writeFile(damaged, bytes);
    await expect(steppe("operator", "snapshot", "restore", "-address", first.http, damaged)).rejects.toThrow(
      "is damaged",
    );
    const refused = await fetch(`${first.http}/v1/operator/snapshot`, { method: "PUT", body: bytes });
    expect(refused.status).toBe(400);
    await expectJobs(first, ["kept", "dropped"]);

    expect(await steppe("operator", "snapshot", "restore", "-address", first.http, file)).toContain(
      "continues at index",
    );
    // The blocking query returns either the change, or a 503 that makes its client retry.
    expect([200, 503]).toContain((await waiting).status);
    for (const server of region.servers) expect(await expectJobs(server, ["kept"])).toBeGreaterThan(last);
    const later = await eventually("it takes writes", () => register(first, "later"));
    expect(later).toBeGreaterThan(last + 1000);
    await eventually("a worker decides", async () => {
      const { body } = await call<Json[]>("GET", `${first.http}/v1/job/later/evaluations`);
      if (!body.some(({ Status }) => Status === "complete")) throw new Error(JSON.stringify(body));
    });
  },
);
