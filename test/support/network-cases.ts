// What `partition` and `degrade` must do to tasks, in every kind of cluster. The regions are us and eu.
import type { BaseCluster } from "@steppe/cluster/testing";
import { DEADLINE_MS, eventually, until } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import type { Peer } from "./network-peers.ts";

export interface Setup {
  readonly cluster: BaseCluster;
  readonly us: Peer;
  readonly eu: Peer;
  /** Starts another peer in eu. */
  runInEu(job: string, first: string): Promise<Peer>;
}

/** How long to wait for a response that must not arrive, and for a response that must. */
export const [SILENCE_MS, ANSWER_MS] = [300, DEADLINE_MS];

/**
 * The distinct outcomes of TCP and UDP to the advertised address and the task's own, which differ for a docker task.
 */
export async function outcomes(from: Peer, to: Peer, timeoutMs: number): Promise<string[]> {
  const { host, port } = await to.call("self");
  const attempts = [to.address, { host, port }].flatMap((it) =>
    ["tcp", "udp"].map((by) => from.call(by, it, timeoutMs)),
  );
  return [...new Set(await Promise.all(attempts))];
}

async function isForwarded(cluster: BaseCluster, timeoutMs = SILENCE_MS): Promise<boolean> {
  const sent = cluster.region("us").request("GET", "/v1/jobs?region=eu", undefined, { timeoutMs });
  return (await sent.catch(() => undefined))?.status === 200;
}

export function networkCases(setup: () => Setup): void {
  afterEach(() => setup().cluster.heal());

  test("a partition silences TCP and UDP both ways, and an open connection resumes after it", async () => {
    const { cluster, us, eu } = setup();
    expect(await outcomes(us, eu, ANSWER_MS)).toEqual(["ok"]);
    await us.call("hold", eu.address);

    await cluster.partition("eu");
    const during = [outcomes(us, eu, SILENCE_MS), outcomes(eu, us, SILENCE_MS), us.call("useHeld", SILENCE_MS)];
    expect((await Promise.all(during)).flat()).toEqual(["timeout", "timeout", "timeout"]);
    expect(await isForwarded(cluster)).toBe(false);
    expect(await cluster.region("eu").request("PUT", "/v1/var/a", { Items: { a: "b" } })).toMatchObject({
      status: 200,
    });

    await cluster.heal();
    expect(await us.call("useHeld", ANSWER_MS)).toBe("ok");
    expect(await outcomes(eu, us, ANSWER_MS)).toEqual(["ok"]);
    await until("requests are forwarded again", () => isForwarded(cluster, ANSWER_MS));
  });

  test("under a one-way partition, the target receives nothing, but its datagrams arrive", async () => {
    const { cluster, us, eu } = setup();
    await cluster.partition("eu/client-1", { from: "us", oneWay: true });

    expect(await us.call("udp", eu.address, SILENCE_MS, "inbound")).toBe("timeout");
    expect(await eu.call("udp", us.address, SILENCE_MS, "outbound")).toBe("timeout");
    await eventually(async () => expect(await us.call("countReceived", "outbound")).toBe(1));
    expect(await eu.call("countReceived", "inbound")).toBe(0);
  });

  test("cut stops forwarding between regions, but not the traffic of tasks", async () => {
    const { cluster, us, eu } = setup();
    await cluster.cut("eu");

    expect(await outcomes(us, eu, ANSWER_MS)).toEqual(["ok"]);
    expect(await isForwarded(cluster)).toBe(false);
  });

  test("degrade delays an open connection, limits its rate, and drops datagrams", async () => {
    const { cluster, us, eu } = setup();
    await eu.call("hold", us.address);

    await cluster.degrade("us", "eu", { latencyMs: 50, rate: 1e6 });
    expect(Math.min(...(await eu.call("timeHeld", 3)))).toBeGreaterThanOrEqual(100);
    expect(await eu.call("upload", us.address, 2 ** 19)).toBeLessThan(1e6);
    await cluster.heal();

    await cluster.degrade("us", "eu", { loss: 0.5 });
    await eu.call("spray", us.address, "lossy", 400);
    // Ten standard deviations either way.
    await eventually(async () => expect(await us.call("countReceived", "lossy")).toBeGreaterThan(100));
    expect(await us.call("countReceived", "lossy")).toBeLessThan(300);
  });

  test("a transfer that exceeds the rate limit arrives, and does not shut other packets out", async () => {
    const { cluster, us, eu } = setup();
    // On a fast link the window grows, and the kernel then sends the next 64 KiB as one frame.
    await eu.call("hold", us.address);
    expect(await eu.call("echoHeld", 2 ** 22)).toBe(true);

    await cluster.degrade("us", "eu", { rate: 20_000 });
    await eu.call("sprayBehindHeld", 2 ** 16, us.address, "behind", 10);
    await eventually(async () => expect(await us.call("countReceived", "behind")).toBeGreaterThan(0));
    await cluster.heal();

    await cluster.degrade("us", "eu", { rate: 500_000 });
    await eu.call("hold", us.address);
    expect(await eu.call("echoHeld", 2 ** 18)).toBe(true);
  });

  test("a task that starts or restarts during a partition is cut off from its first packet", async () => {
    const { cluster, us, eu, runInEu } = setup();
    const { host, port } = us.address;
    await cluster.partition("eu");

    // A DNS query is a datagram that busybox sends within a millisecond of the task's start.
    const before = await us.call("countReceived", "");
    const late = await runInEu("late", `(busybox nslookup first.example ${host}:${port} &) >/dev/null 2>&1`);
    const { startedAt } = await late.call("self");
    await cluster.region("eu").request("PUT", `/v1/client/allocation/${late.allocation}/restart`, {});
    await until("the task has restarted", async () => (await late.call("self")).startedAt > startedAt);

    expect(await outcomes(late, us, SILENCE_MS)).toEqual(["timeout"]);
    expect(await outcomes(late, eu, ANSWER_MS)).toEqual(["ok"]);
    expect(await us.call("countReceived", "")).toBe(before);
    await cluster.heal();
    await cluster.region("eu").request("PUT", `/v1/client/allocation/${late.allocation}/restart`, {});
    await eventually(async () => expect(await us.call("countReceived", "")).toBeGreaterThan(before));
  });
}
