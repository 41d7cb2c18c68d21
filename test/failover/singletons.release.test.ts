// A singleton in a region of three servers and three NATS nodes.
import { readFile } from "node:fs/promises";
import { jetstreamManager } from "@nats-io/jetstream";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { natsLogin } from "../support/nats-login.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { api, beatsFile, cluster, singletonJob, start, untilRanIn } from "./singleton-cluster.ts";

/** The region's leader is not replaced within the test, so a renewal that needs a leader fails. */
const SERVER = { ...NO_READ_REPLICAS, server: { lease_ttl: "1h" } };
/** NATS repeats a split vote, and each round takes up to 9 s. The task is stopped after 48 s, which is five rounds. */
const TTL_S = 60;

describe("a replicated region", () => {
  beforeAll(() =>
    start({
      regions: [{ name: "us", servers: 3, natsNodes: 3 }, "eu", "ap"],
      config: ({ role }) => (role === "server" ? SERVER : {}),
    }),
  );
  afterAll(() => cluster?.close());

  test("the lease outlasts an election in the holder's region while another voter is lost", async () => {
    await api("us", "PUT", "jobs", singletonJob("elected", { meta: { steppe_failover_after: `${TTL_S}s` } }));
    await untilRanIn("us");
    await cluster.apply("crash ap");
    const { nats } = cluster.region("us");
    const connection = await connectNats({
      servers: nats.map(({ rpc }) => `nats://${rpc}`),
      ...natsLogin(cluster),
      name: "test",
      logger: silentLogger,
    });
    const stream = await (await jetstreamManager(connection)).streams
      .info("STEPPE_us")
      .finally(() => connection.close());
    const leaders = [nats.find(({ name }) => name === stream.cluster?.leader)?.id, await cluster.region("us").leader()];
    for (const leader of leaders) await cluster.apply(`pause ${leader}`);
    const beats = async () => (await readFile(beatsFile(), "utf8")).split("\n").length;
    // There are at most ten beats a second, so this many take longer than a lease.
    const enough = (await beats()) + 11 * TTL_S;
    await eventually(async () => expect(await beats()).toBeGreaterThan(enough));
    await untilRanIn("us");
  });
});
