// The data of cb24cca and later releases opens intact, with tokens, policies, root keys and encrypted variables.

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { steppeCommand } from "@steppe/cluster/internal";
import { startNats } from "@steppe/log/internal";
import { silentLogger as logger } from "@steppe/model";
import { describe, expect, test } from "vitest";
import { AllocationStore } from "../../packages/node-agent/src/alloc/store.ts";
import { startAll } from "../servers/replicated.ts";
import { call } from "../support/api.ts";
import { Machines } from "../support/machines.ts";
import { Site } from "./site.ts";
import { AS_MANAGEMENT, api, readBack, type Written, write } from "./written.ts";

const CURRENT = await steppeCommand();
const SERVER = { server: { enabled: true, bootstrap_expect: 1 }, acl: { enabled: true } };

/** As test/upgrade/record-data.ts writes it. cb24cca has only the first three. */
type Recorded = Record<"embedded" | "snapshot" | "journal" | "three" | "volume", Written> & { gossip: string[] };

function dataOf(release: string) {
  const fixtures = join(import.meta.dirname, `fixtures/${release}-data`);
  const written: Recorded = JSON.parse(readFileSync(join(fixtures, "written.json"), "utf8"));
  const unpack = ({ folder }: { readonly folder: string }, name: string): string => {
    execFileSync("tar", ["-xzf", join(fixtures, `${name}.tar.gz`), "-C", folder]);
    return join(folder, name);
  };
  return { fixtures, written, unpack };
}

describe.each(["cb24cca", "3dc1b24a", "5872c5fc", "1f96bdbc", "dd68c69a", "f0523dbb"])("data of %s", (release) => {
  const { fixtures, written, unpack } = dataOf(release);

  test("a data directory on the embedded log opens intact, and an operator's snapshot of it restores", async () => {
    await using site = new Site();
    unpack(site, "embedded");
    const server = await site.start("embedded", CURRENT, SERVER);
    const http = site.http("embedded");
    await readBack(http, { ...written.embedded, ...(await write(http, "later", true)) });

    const body = gunzipSync(readFileSync(join(fixtures, "operator-snapshot.gz")));
    const restored = await fetch(`${http}/v1/operator/snapshot`, { method: "PUT", body, headers: AS_MANAGEMENT });
    expect(restored.status).toBe(200);
    await server.line(({ msg }) => msg === "server restarted");
    await readBack(http, written.snapshot);
    expect((await call("GET", `${http}/v1/var/after`, undefined, { headers: AS_MANAGEMENT })).status).toBe(404);
  });

  test.each(["kept", "lost"])("a journal opens intact when its log in NATS is %s", async (log) => {
    await using site = new Site();
    await using nats = await startNats(log === "kept" ? { storeDir: unpack(site, "nats") } : {});
    unpack(site, "journal");
    await site.start("journal", CURRENT, { ...SERVER, nats: { servers: [nats.url], replicas: 1 } });
    const http = site.http("journal");
    await readBack(http, { ...written.journal, ...(await write(http, "later", true)) });
  });
});

describe.each(["3dc1b24a", "5872c5fc", "1f96bdbc", "dd68c69a", "f0523dbb"])("data of %s", (release) => {
  const { written, unpack } = dataOf(release);

  test("a node registers its dynamic host volume with a new server", async () => {
    await using site = new Site();
    unpack(site, "node");
    await site.start("server", CURRENT, { server: { enabled: true } });
    await site.start("node", CURRENT, { client: { enabled: true, servers: [site.rpc("server")] } });
    await readBack(site.http("server"), written.volume);
  });

  test("three servers with their own NATS find each other, and remember another region", async () => {
    await using machines = new Machines();
    const three = await machines.three();
    unpack(machines, "three");
    const moved = new Map(written.gossip.map((recorded, n) => [recorded, three[n]?.gossip]));
    for (const machine of three) {
      // Without a join list, only the stored addresses lead to the others. They get this run's ports.
      machine.configure("global", 3, [], "acl { enabled = true }");
      const file = join(machine.dataDir, "server/nats/peers.json");
      const stored = readFileSync(file, "utf8");
      writeFileSync(
        file,
        stored.replace(/127\.0\.0\.1:\d+/g, (address) => moved.get(address) ?? address),
      );
    }
    await startAll(three);

    const all = { ...written.three, ...(await write(three[0].http, "later", true)) };
    for (const { http, process } of three) {
      await readBack(http, all);
      expect(JSON.stringify(await api(http, "operator/regions"))).toContain('"far"');
      // The journals alone would also bring the data back.
      expect(process.lines.filter(({ msg }) => /rebuil[dt]/.test(msg))).toEqual([]);
    }
  });
});

test("a node's allocations that cb24cca stored open intact", async () => {
  await using site = new Site();
  const store = new AllocationStore(join(dataOf("cb24cca").unpack(site, "node"), "client"), logger);
  const found = store.readAll(logger).map(({ job, snapshot }) => `${job.ID} ${snapshot.tasks.task?.state.State}`);
  store.close();
  expect(found.sort()).toEqual(["after running", "before running"]);
});
