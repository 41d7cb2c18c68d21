import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/nats-core";
import { Objm } from "@nats-io/obj";
import { silentLogger } from "@steppe/model";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, eventually, recordingLogger, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { AppendError, LogGapError, type LogRecord, type RegionLog } from "../log.ts";
import {
  appendSurely,
  describeLogContract,
  endOf,
  follow,
  type LogWorld,
  numberOf,
  payload,
  range,
  readAll,
} from "../testing/log-contract.ts";
import { freePort, type NatsCluster, type NatsServer, startNats, startNatsCluster } from "../testing/nats-server.ts";
import { type JetStreamLogOptions, openJetStreamLog } from "./jetstream-log.ts";
import { connectNats } from "./nats-connection.ts";
import { openRegionLogs } from "./region-logs.ts";
import { regionNames } from "./region-name.ts";

const logger = silentLogger;
const clock = createClock();
/** Long timeouts: a resent append is stored twice, so a machine stall would shift the indexes that tests expect. */
const PATIENT = { logger, clock, ackTimeoutMs: DEADLINE_MS, resendMs: 15_000 };

async function connectTo(urls: readonly string[]): Promise<NatsConnection> {
  return connectNats({ servers: urls, name: "test", logger, connectTimeoutMs: DEADLINE_MS });
}

/** Tests share the NATS servers, so each test uses a new region to get its own stream. */
let regions = 0;

function worldOn(servers: readonly NatsServer[], replicas: number): () => Promise<LogWorld> {
  return async () => {
    const region = `region ${++regions}`;
    const connection = await connectTo(servers.map(({ url }) => url));
    return {
      open: ({ base } = {}) =>
        openJetStreamLog({ connection, region, replicas, ...PATIENT, ...(base !== undefined && { base }) }),
      // Kills all servers at once, as in a power failure.
      async crash() {
        await Promise.all(servers.map((server) => server.kill()));
        await Promise.all(servers.map((server) => server.restart()));
      },
      [Symbol.asyncDispose]: () => connection.close(),
    };
  };
}

describe("JetStream", () => {
  const servers: NatsServer[] = [];
  const three: NatsServer[] = [];

  beforeAll(async () => {
    servers.push(await startNats());
    three.push(...(await startNatsCluster(3)).servers);
  });

  afterAll(async () => {
    await Promise.all([...servers, ...three].map((server) => server[Symbol.asyncDispose]()));
  });

  describeLogContract("JetStream, 1 server", worldOn(servers, 1));
  describeLogContract("JetStream, 3 servers", worldOn(three, 3));
});

/** Starts a dedicated NATS server with a connection and an open log, all closed when the test finishes. */
async function alone(options: Partial<JetStreamLogOptions> = {}, args: readonly string[] = []) {
  const server = await startNats({ args });
  onTestFinished(() => server[Symbol.asyncDispose]());
  const connection = await connectTo([server.url]);
  onTestFinished(() => connection.close());
  const open = (more: Partial<JetStreamLogOptions> = {}) =>
    openJetStreamLog({ connection, region: "eu", replicas: 1, ...PATIENT, ...options, ...more });
  const log = await open();
  onTestFinished(() => log.close());
  return { server, connection, log, open };
}

/** The records' numbers without duplicates, in order of first appearance. */
function firstOfEach(log: { readonly records: readonly Parameters<typeof numberOf>[0][] }): number[] {
  return [...new Set(log.records.map(numberOf))];
}

describe("JetStream log under faults (1 server)", () => {
  test("an append to a paused server has an unknown outcome, and a retry leaves no gap in the indexes", async () => {
    const { server, log } = await alone({ ackTimeoutMs: 300 });
    const tail = follow(log, 0);
    await appendSurely(log, 1);

    await server.pause();
    const append = log.append(payload(2));
    await expect(append).rejects.toSatisfy((error) => error instanceof AppendError && error.outcome === "unknown");
    server.resume();
    await appendSurely(log, 2);

    await tail.until(await endOf(log));
    await tail.stop();
    expect(firstOfEach(tail)).toEqual([1, 2]);
    expect(tail.records.map(({ index }) => index)).toEqual(range(1, tail.records.length));
  });

  test("an append while the server is down is refused at once, and never stored", async () => {
    const { server, log } = await alone();
    await log.append(payload(1));
    await server.kill();
    await until("the loss is noticed", () => log.silenceMs() > 0);
    await expect(log.append(payload(2))).rejects.toSatisfy(
      (error) => error instanceof AppendError && error.outcome === "refused",
    );

    await server.restart();
    await appendSurely(log, 3);
    expect((await readAll(log, 0, 2)).map(numberOf)).toEqual([1, 3]);
  });

  test("an append is refused with the reason when NATS's storage is full", async () => {
    const folder = await mkdtemp(join(tmpdir(), "steppe-nats-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    await writeFile(join(folder, "small.conf"), "jetstream { max_file_store: 1MB }");
    const { log } = await alone({}, ["-c", join(folder, "small.conf")]);
    const fill = async () => {
      for (let n = 0; n < 5; n++) await log.append(new Uint8Array(500_000));
    };
    await expect(fill()).rejects.toMatchObject({
      outcome: "refused",
      obstacle: "NATS storage for the region's log is full (insufficient resources)",
    });
    expect(await log.lastIndex()).toBeGreaterThan(0);
  });

  test("a stored but unacknowledged append has an unknown outcome, even if its resend is refused", async () => {
    const { connection, log } = await alone({ resendMs: 1000 });
    const manager = await jetstreamManager(connection);
    await manager.streams.update("STEPPE_eu", { no_ack: true });
    const refusal = { error: { code: 503, err_code: 10023, description: "insufficient resources" } };
    // Simulates a server whose storage fills up between an append and its resend.
    let copies = 0;
    connection.subscribe("steppe.eu.log", {
      callback: (_, message) => {
        if (++copies === 2) message.respond(JSON.stringify(refusal));
      },
    });
    await expect(log.append(payload(1))).rejects.toMatchObject({ name: "AppendError", outcome: "unknown" });
    expect(numberOf((await readAll(log, 0, 1))[0] as LogRecord)).toBe(1);
  });

  test("an unacknowledged append is neither resent nor given up within its grace", async () => {
    const { connection, log } = await alone({ resendMs: 20, ackTimeoutMs: 40 });
    await (await jetstreamManager(connection)).streams.update("STEPPE_eu", { no_ack: true });
    let asked = 0;
    const graceMs = () => (++asked <= 30 ? Number.POSITIVE_INFINITY : 0);
    await expect(log.append(payload(1), undefined, graceMs)).rejects.toMatchObject({ outcome: "unknown" });
    await connection.flush();
    // After the grace, one resend and then the timeout.
    expect(asked).toBe(32);
    await eventually(async () => expect(await log.lastIndex()).toBe(2));
  });

  test("a seal succeeds although it has read the stream's configuration from before another seal", async () => {
    const { connection } = await alone();
    const logs = await openRegionLogs({ connection, region: "eu", replicas: 1, clock });
    onTestFinished(() => logs.close());
    const identity = { epoch: 0, id: "", base: 0 };
    await Promise.all([logs.seal(identity), logs.seal(identity)]);
    expect(await logs.list()).toMatchObject([{ sealed: true }]);
  });

  test("after a kill amid many appends, acknowledged records are present and refused records are absent", async () => {
    const { server, log } = await alone();
    const appends = range(1, 200).map((n) => log.append(payload(n)));
    const results = Promise.allSettled(appends);
    await appends[0];
    await server.kill();
    const settled = await results;
    await server.restart();
    await appendSurely(log, 1000);

    const last = await endOf(log);
    const came = new Set((await readAll(log, 0, last)).map(numberOf));
    for (const [i, result] of settled.entries()) {
      if (result.status === "fulfilled") expect(came).toContain(i + 1);
      else if ((result.reason as AppendError).outcome === "refused") expect(came).not.toContain(i + 1);
    }
  });

  test("a tail misses and repeats nothing across kills and restarts of the server", async () => {
    const { server, log } = await alone();
    const tail = follow(log, 0);
    for (let n = 1; n <= 60; n++) {
      await appendSurely(log, n);
      if (n % 20 === 0) {
        await server.kill();
        await server.restart();
      }
    }
    const last = await endOf(log);
    await tail.until(last);
    await tail.stop();
    expect(tail.records.map(({ index }) => index)).toEqual(range(1, last));
    expect(firstOfEach(tail)).toEqual(range(1, 60));
  });

  test("an idle tail continues with the next record after its consumer is deleted", async () => {
    const { connection, log } = await alone();
    const delivery = new Promise<string>((resolve) => {
      connection.subscribe("_INBOX.*", { callback: (_, { reply }) => void (reply && resolve(reply)) });
    });
    const tail = follow(log, 0);
    await log.append(payload(1));
    await tail.until(1);

    const manager = await jetstreamManager(connection);
    // NATS does not list a direct consumer, but names it in each delivery.
    const [, , , name = ""] = (await delivery).split(".");
    expect(await manager.consumers.delete("STEPPE_eu", name)).toBe(true);
    await log.append(payload(2));
    await tail.until(2);
    await tail.stop();
    expect(tail.records.map(numberOf)).toEqual([1, 2]);
  });

  test("a tail stops with a gap error if the stream is deleted and recreated", async () => {
    const { connection, log } = await alone();
    for (let n = 1; n <= 3; n++) await log.append(payload(n));
    const tail = log.tail(3, () => undefined, new AbortController().signal);
    const end = expect(tail).rejects.toBeInstanceOf(LogGapError);

    const manager = await jetstreamManager(connection);
    const { config } = await manager.streams.info("STEPPE_eu");
    await manager.streams.delete("STEPPE_eu");
    await manager.streams.add(config);
    await end;
    await expect(log.append(payload(4))).rejects.toThrow("the log index went backwards");
  });

  test("a tail stops with a gap error that names a deleted record", async () => {
    const { connection, log } = await alone();
    for (let n = 1; n <= 5; n++) await log.append(payload(n));
    const manager = await jetstreamManager(connection);
    await manager.streams.deleteMessage("STEPPE_eu", 3);
    const tail = log.tail(0, () => undefined, new AbortController().signal);
    await expect(tail).rejects.toThrow("entries 3 to 3 are missing");
  });

  test("silenceMs grows while the server is paused, and returns to 0 when it resumes", async () => {
    const { server, log } = await alone();
    await server.pause();
    await until("silence is noticed", () => log.silenceMs() > 2000);
    server.resume();
    await until("in touch again", () => log.silenceMs() === 0);
  });

  test("lastIndex fails in bounded time while the server is paused", async () => {
    const { server, log } = await alone({ ackTimeoutMs: 500 });
    await server.pause();
    await expect(log.lastIndex()).rejects.toThrow("No cluster leader");
    server.resume();
    expect(await endOf(log)).toBe(0);
  });

  test("ten concurrent opens share one stream", async () => {
    const { connection } = await alone();
    const logs = await Promise.all(
      range(1, 10).map(() => openJetStreamLog({ connection, region: "ap", replicas: 1, ...PATIENT })),
    );
    for (const log of logs) onTestFinished(() => log.close());
    const indexes = await Promise.all(logs.map((log, i) => log.append(payload(i))));
    expect(indexes.sort((a, b) => a - b)).toEqual(range(1, 10));
  });

  test("opening an existing stream keeps its base, and ignores another base", async () => {
    const { open } = await alone({ base: 500 });
    const again = await open({ base: 7 });
    onTestFinished(() => again.close());
    expect(await endOf(again)).toBe(500);
  });

  test("a worker logs that it is waiting for the servers to create the stream", async () => {
    const { connection } = await alone();
    const warned = recordingLogger();
    const options = { connection, region: "late", replicas: 1, clock };
    const waiting = openJetStreamLog({ ...options, logger: warned, create: false, openTimeoutMs: DEADLINE_MS });
    await eventually(() => expect(JSON.stringify(warned.lines)).toContain("stream not found"));
    for (const log of [await openJetStreamLog({ ...options, logger }), await waiting]) await log.close();
  });

  test("opening a stream with another replica count than configured only warns", async () => {
    const { open } = await alone();
    const warned = recordingLogger();
    const again = await open({ replicas: 3, logger: warned });
    onTestFinished(() => again.close());
    expect(warned.lines.find(({ level }) => level === "warn")?.fields).toMatchObject({ configured: 3, actual: 1 });
  });

  test("opening a stream that is not a Steppe log fails", async () => {
    const { connection } = await alone();
    const manager = await jetstreamManager(connection);
    await manager.streams.add({ name: "STEPPE_us", subjects: ["steppe.us.log"], description: "orders" });
    await expect(openJetStreamLog({ connection, region: "us", replicas: 1, logger, clock })).rejects.toThrow(
      "stream STEPPE_us is not a Steppe log",
    );
  });

  test("an older snapshot that is saved late does not replace a newer one", async () => {
    const { log, connection } = await alone();
    await log.saveSnapshot(20, payload(20));
    await log.saveSnapshot(10, payload(10));
    expect((await log.loadSnapshot())?.index).toBe(20);

    for (let index = 21; index <= 24; index++) await log.saveSnapshot(index, payload(index));
    expect(await snapshotBuckets(connection)).toEqual(["OBJ_STEPPE_eu-snapshot-0000000000000024"]);
  });

  test("the last complete snapshot is loaded if a newer one is incomplete", async () => {
    const { log, connection } = await alone();
    await log.saveSnapshot(10, payload(10));
    await new Objm(connection).create("STEPPE_eu-snapshot-0000000000000020");
    expect((await log.loadSnapshot())?.index).toBe(10);
    await log.saveSnapshot(30, payload(30));
    expect((await log.loadSnapshot())?.index).toBe(30);
    expect(await snapshotBuckets(connection)).toEqual(["OBJ_STEPPE_eu-snapshot-0000000000000030"]);
  });

  test("two concurrent saves of one index leave one snapshot", async () => {
    const { log, connection } = await alone();
    await Promise.all([log.saveSnapshot(10, payload(10)), log.saveSnapshot(10, payload(10))]);
    await log.saveSnapshot(10, payload(10));
    expect(await log.loadSnapshot()).toEqual({ index: 10, data: payload(10) });
    expect((await snapshotBuckets(connection)).length).toBe(1);
  });
});

async function snapshotBuckets(connection: NatsConnection): Promise<string[]> {
  const manager = await jetstreamManager(connection);
  const names: string[] = [];
  for await (const name of manager.streams.names()) if (name.includes("-snapshot-")) names.push(name);
  return names;
}

/** Starts a three-node cluster with a replicated log, both closed when the test finishes. */
async function onThree(more: Partial<JetStreamLogOptions> = {}) {
  const cluster = await startNatsCluster(3);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const connection = await connectTo(cluster.urls);
  onTestFinished(() => connection.close());
  const options = { region: "eu", replicas: 3, logger, clock, ackTimeoutMs: 1000, ...more };
  const log = await openJetStreamLog({ ...options, connection });
  onTestFinished(() => log.close());
  return { cluster, log };
}

/** The server that leads the log's stream. */
async function leaderOf({ servers }: NatsCluster, log: RegionLog): Promise<NatsServer> {
  const leader = await until("a leader", async () => (await log.replicas?.())?.find((copy) => copy.leader)?.name);
  return servers.find((_, i) => leader === `steppe-test-${i + 1}`) as NatsServer;
}

async function allCurrent(log: RegionLog): Promise<void> {
  await until("all copies are current", async () => {
    const copies = (await log.replicas?.().catch(() => [])) ?? [];
    const current = copies.filter((copy) => copy.current && !copy.offline);
    return copies.length === 3 && current.length === 3;
  });
}

describe("JetStream log under faults (3 servers)", () => {
  test("lastIndex sees another process's appends without fetching the stream's state or writing", async () => {
    const { cluster, log } = await onThree({ holdsReadLeases: () => true });
    const other = await connectTo(cluster.urls);
    await until("the leader is believed", async () => {
      await appendSurely(log, 0);
      return (await log.lastIndex()) !== undefined;
    });
    const asked = other.subscribe("$JS.API.STREAM.INFO.>", { callback: () => undefined });
    let last = 0;
    for (let n = 1; n <= 50; n++) {
      const ack = await other.request(regionNames("eu").logSubject, payload(n), { timeout: DEADLINE_MS });
      last = ack.json<{ seq: number }>().seq;
      // A machine stall can expire a read lease, and `lastIndex` then returns undefined.
      expect(await until("a last index", () => log.lastIndex())).toBe(last);
    }
    // Before nats-server 2.12, every read has to fetch the stream's state.
    expect(asked.getReceived() < 25).toBe(!/^2\.(\d|10|11)\./.test(other.info?.version ?? ""));
    expect(await endOf(log)).toBe(last);
  });

  test("a tail misses and repeats nothing while the servers are killed in turn", async () => {
    const { cluster, log } = await onThree();

    const tail = follow(log, 0);
    let n = 0;
    for (const server of cluster.servers) {
      for (let i = 0; i < 10; i++) await appendSurely(log, ++n);
      await server.kill();
      for (let i = 0; i < 10; i++) await appendSurely(log, ++n);
      await server.restart();
      // Let the restarted node catch up, or killing the next node would leave no majority with all records.
      await allCurrent(log);
    }
    const last = await endOf(log);
    await tail.until(last);
    await tail.stop();
    expect(tail.records.map(({ index }) => index)).toEqual(range(1, last));
    expect(firstOfEach(tail)).toEqual(range(1, n));
  });

  test("an append to a hung leader is resent to the next leader automatically", async () => {
    const cluster = await startNatsCluster(3);
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const opening = await connectTo(cluster.urls);
    const options = { region: "eu", replicas: 3, logger, clock, ackTimeoutMs: DEADLINE_MS };
    const opened = await openJetStreamLog({ ...options, connection: opening });
    await opened.append(payload(1));
    const hung = await leaderOf(cluster, opened);
    await opened.close();
    await opening.close();
    const connection = await connectTo(cluster.urls.filter((url) => url !== hung.url));
    onTestFinished(() => connection.close());
    const log = await openJetStreamLog({ ...options, connection });
    onTestFinished(() => log.close());

    await hung.pause();
    onTestFinished(() => hung.resume());
    expect(await log.append(payload(2))).toBeGreaterThan(1);
    expect(log.silenceMs()).toBe(0);
  });

  test("appends fail while two of three servers are down, and resume when they return", async () => {
    const { cluster, log } = await onThree();
    await appendSurely(log, 1);

    const [, second, third] = cluster.servers as [NatsServer, NatsServer, NatsServer];
    await Promise.all([second.kill(), third.kill()]);
    await expect(log.append(payload(2))).rejects.toBeInstanceOf(AppendError);
    const tail = follow(log, 0);
    await until("it counts as cut off", async () => {
      await log.append(payload(2)).catch(() => undefined);
      return log.silenceMs() > 10_000;
    });
    await Promise.all([second.restart(), third.restart()]);
    await until("it is in touch again", () => log.silenceMs() === 0);
    await tail.until(await endOf(log));
    await tail.stop();
    await appendSurely(log, 3);
    const numbers = (await readAll(log, 0, await endOf(log))).map(numberOf);
    expect(numbers[0]).toBe(1);
    expect(numbers).toContain(3);
  });
});

describe("JetStream log with diverged replicas (3 servers)", () => {
  // Covers a bug in nats-server before 2.10.23 (its pull request 5957).
  test("readers get the acknowledged records after a killed leader returns with unacknowledged records", async () => {
    const { cluster, log } = await onThree();
    const before = follow(log, 0);
    for (let n = 1; n <= 20; n++) await appendSurely(log, n);
    const led = await leaderOf(cluster, log);
    const others = cluster.servers.filter((server) => server !== led);

    await Promise.all(others.map((server) => server.pause()));
    const had = await bytesIn(led.storeDir);
    const alone = await connectTo([led.url]);
    const unacknowledged = range(1001, 1006).map(payload);
    for (const it of unacknowledged) alone.publish(regionNames("eu").logSubject, it);
    const theirs = unacknowledged.reduce((sum, it) => sum + it.length, 0);
    await until("they are on the leader's disk", async () => {
      const grown = (await bytesIn(led.storeDir)) - had;
      return grown >= theirs;
    });
    await Promise.all(cluster.servers.map((server) => server.kill()));
    await alone.close();
    await Promise.all(others.map((server) => server.restart()));
    const acknowledged = new Map<number, number>();
    for (let n = 21; n <= 30; n++) acknowledged.set(await appendSurely(log, n), n);
    await led.restart();
    await allCurrent(log);

    const last = await endOf(log);
    await before.until(last);
    await before.stop();
    const readers = [before.records];
    for (let n = 0; n < 6; n++) readers.push(await readAll(log, 0, last));
    for (const records of readers) {
      for (const [index, n] of acknowledged) expect(numberOf(records[index - 1] as LogRecord)).toBe(n);
    }
  });
});

async function bytesIn(folder: string): Promise<number> {
  let sum = 0;
  for (const it of await readdir(folder, { recursive: true, withFileTypes: true }))
    if (it.isFile())
      sum += await stat(join(it.parentPath, it.name)).then(
        (found) => found.size,
        () => 0,
      );
  return sum;
}

describe("NATS connection", () => {
  /** Starts unclustered servers, with a helper that waits until the client is connected to a given server. */
  async function apart(count: number) {
    const some = await Promise.all(Array.from({ length: count }, () => startNats()));
    onTestFinished(async () => {
      await Promise.all(some.map((server) => server[Symbol.asyncDispose]()));
    });
    const at = (connection: NatsConnection, expected: (port: number) => boolean) =>
      until("it is connected there", () => {
        const port = connection.isClosed() ? 0 : (connection.info?.port ?? 0);
        return expected(port);
      });
    return { some, at };
  }

  test("reconnects to every other server before it returns to the first", async () => {
    const { some, at } = await apart(3);
    const connection = await connectTo(some.map(({ url }) => url));
    onTestFinished(() => connection.close());
    const visited = [connection.info?.port ?? 0];
    for (let n = 0; n < 5; n++) {
      const left = visited.at(-1);
      await connection.reconnect();
      await at(connection, (port) => port !== 0 && port !== left);
      await connection.flush();
      visited.push(connection.info?.port ?? 0);
    }
    expect(new Set(visited.slice(0, 3)).size).toBe(3);
    expect(visited.slice(3)).toEqual(visited.slice(0, 3));
  });

  test("fails over to a server that was down at the start", async () => {
    const { some, at } = await apart(2);
    const [first, second] = some as [NatsServer, NatsServer];
    await first.stop();
    const connection = await connectTo([first.url, second.url]);
    onTestFinished(() => connection.close());
    await first.restart();
    await second.stop();
    await at(connection, (port) => port === first.port);
  });

  test("fails with the address if no server listens", async () => {
    const server = await startNats();
    await server[Symbol.asyncDispose]();
    const connection = connectNats({ servers: [server.url], name: "test", logger, connectTimeoutMs: 500 });
    await expect(connection).rejects.toThrow(`cannot reach NATS at ${server.url}`);
  });

  test("fails at once on a wrong password", async () => {
    const server = await startNats({ args: ["--user", "steppe", "--pass", "right"] });
    onTestFinished(() => server[Symbol.asyncDispose]());
    const wrong = connectNats({ servers: [server.url], user: "steppe", pass: "wrong", name: "test", logger });
    await expect(wrong).rejects.toThrow(/cannot reach NATS at .*Authorization/i);
    const right = await connectNats({ servers: [server.url], user: "steppe", pass: "right", name: "test", logger });
    await right.close();
  });

  test("fails on a wrong password instead of cycling through the advertised nodes for ever", async () => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const routes = ports.map((port) => `nats://127.0.0.1:${port}`);
    const args = ["--user", "steppe", "--pass", "right"];
    const nodes = await Promise.all(
      ports.map((port, n) => startNats({ name: `n${n}`, cluster: { name: "guarded", port, routes }, args })),
    );
    for (const node of nodes) onTestFinished(() => node[Symbol.asyncDispose]());
    const options = { servers: nodes.map(({ url }) => url), user: "steppe", name: "test", logger };
    await using right = await connectNats({ ...options, pass: "right" });
    await eventually(() => expect(right.info?.connect_urls?.length).toBe(3));

    await expect(connectNats({ ...options, pass: "wrong" })).rejects.toThrow(/cannot reach NATS at .*Authorization/i);
  });

  test("keeps retrying while a password that has worked is refused", async () => {
    const folder = await mkdtemp(join(tmpdir(), "steppe-password-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const file = join(folder, "nats.conf");
    const demand = (password: string) => writeFile(file, `authorization { user: steppe, password: ${password} }`);
    await demand("right");
    await using server = await startNats({ args: ["-c", file] });
    const options = { servers: [server.url], user: "steppe", pass: "right", name: "test", logger };
    await using connection = await connectNats(options);
    const restartWith = async (password: string) => {
      await server.kill();
      await demand(password);
      await server.restart();
    };

    await restartWith("other");
    await eventually(() => expect(server.output().split("authentication error").length).toBeGreaterThan(4));
    await restartWith("right");

    await eventually(async () => expect(await connection.rtt()).toBeTypeOf("number"));
  });
});
