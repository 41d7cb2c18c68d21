// What peers observe of a machine without power: first of a real host, and then in a cluster of processes.
import { execFileSync } from "node:child_process";
import { Cluster } from "@steppe/cluster/testing";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Peer, runPeer } from "../support/network-peers.ts";
import { ECHO_PORT, expectDeadMachine, spawnPeer } from "../support/outage.ts";
import { patientServers } from "../support/patient-servers.ts";

test("a host that loses its link and returns with a new network stack behaves as the other tests expect", async () => {
  const ip = (line: string) => execFileSync("ip", line.split(" "));
  const create = (role: string): string => {
    const name = `${role}-${process.pid}`;
    ip(`netns add ${name}`);
    onTestFinished(() => void ip(`netns del ${name}`));
    return name;
  };
  const lan = create("lan");
  ip(`-n ${lan} link add switch up type bridge`);
  const boot = (role: string, number: number) => {
    const host = create(role);
    ip(
      `-n ${lan} link add ${role} up master switch type veth peer name eth0 address 2:0:0:0:0:${number} netns ${host}`,
    );
    ip(`-n ${host} address add 10.0.0.${number}/24 dev eth0`);
    ip(`-n ${host} link set eth0 up`);
    return spawnPeer(["ip", "netns", "exec", host]);
  };
  boot("before", 2);

  await expectDeadMachine(
    { neighbour: [boot("neighbour", 1), { host: "10.0.0.2", port: ECHO_PORT }] },
    { begin: async () => ip(`-n ${lan} link del before`), end: async () => boot("after", 2) },
  );
});

describe("in a cluster of processes", () => {
  const [NODE, OTHER] = ["us/client-1", "us/client-2"];
  let cluster: Cluster;
  let task: Peer;

  const peerIn = async (name?: string) => spawnPeer(await cluster.commandIn(name));

  beforeAll(async () => {
    cluster = await Cluster.start({
      regions: ["us"],
      natsNodes: 0,
      clients: 2,
      lossyDisks: true,
      config: patientServers,
    });
    task = await runPeer(cluster, "us", { node: "us-client-1" });
  });

  afterAll(() => cluster?.close());

  test("power-loss is silent to another machine, to the host, and to a spared client, which still reaches others", async () => {
    const [neighbour, outside, client] = [await peerIn(OTHER), await peerIn(), await peerIn(NODE)];
    const other = await neighbour.call("self");
    await client.call("hold", other);

    await expectDeadMachine(
      { neighbour: [neighbour, task.address], outside: [outside, task.address], client: [client, task.address] },
      {
        async begin() {
          await cluster.powerLoss(NODE);
          // Preparing a command on the machine must not end its silence.
          await cluster.commandIn(NODE);
          expect(await client.call("useHeld", DEADLINE_MS)).toBe("ok");
          expect(await client.call("tcp", other, DEADLINE_MS)).toBe("ok");
        },
        end: () => cluster.undo(cluster.faults[0]?.id ?? 0),
      },
    );
  });

  test("the silence outlasts heal and the undo of an overlapping fault, and no FIN follows a partition", async () => {
    const neighbour = await peerIn(OTHER);
    const bridged = await runPeer(cluster, "us", { job: "bridged", node: "us-client-1", mode: "bridge" });

    await expectDeadMachine(
      { ofTask: [neighbour, task.address], ofBridgedTask: [neighbour, bridged.address] },
      {
        async begin() {
          await cluster.partition(NODE, { from: OTHER });
          const first = await cluster.apply(`power-loss ${NODE}`);
          await cluster.powerLoss(NODE);
          await cluster.undo(first.id);
          await cluster.heal();
        },
        async end() {
          await cluster.partition(NODE, { from: OTHER });
          await cluster.process(NODE).start();
          await cluster.heal();
        },
      },
    );
  });

  test("crash closes connections, and refuses new ones", async () => {
    const { call } = await peerIn(OTHER);
    await eventually(() => task.call("self"));
    await call("watch", task.address, "idle");

    await cluster.crash(NODE);

    expect(await call("heard", task.address, "idle", DEADLINE_MS)).toBe("FIN");
    expect(await call("tcp", task.address, DEADLINE_MS)).toBe("ECONNREFUSED");
    expect(await call("connectedUdp", task.address, DEADLINE_MS)).toBe("ECONNREFUSED");
  });
});
