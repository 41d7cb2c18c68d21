// How exact the emulated network is, and what it costs. Each cluster runs beside one of its kind that does not use it.
import { type BaseCluster, Cluster, ContainerCluster } from "@steppe/cluster/testing";
import { buildImages, findEngine } from "../../test/docker/engine.ts";
import { type Peer, runPeer } from "../../test/support/network-peers.ts";
import { percentile, ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario, Table } from "./scenario.ts";

type Start = (options: { readonly network: boolean; readonly regions?: readonly string[] }) => Promise<BaseCluster>;
type Pair = { readonly cluster: BaseCluster; readonly us: Peer; readonly eu: Peer };

const MB = 1e6;
const DATAGRAMS = 20_000;

export const network: Scenario = {
  name: "network",
  summary: "latency, loss, throughput and start time with `network`, as processes (needs Linux)",
  run: () => measure("Processes", (options) => Cluster.start({ ...options, logFolder: false }), undefined),
};

export const containerNetwork: Scenario = {
  name: "network-docker",
  summary: "the same between docker tasks (needs Docker)",
  run() {
    process.env.DOCKER_HOST = findEngine();
    buildImages();
    const start: Start = (options) => ContainerCluster.start({ ...options, dockerJobs: true, logFolder: false });
    return measure("Containers", start, "steppe:dev");
  },
};

async function measure(kind: string, start: Start, image: string | undefined): Promise<Table[]> {
  // A start varies by more than the network adds.
  const starts = await rounds(image === undefined ? 3 * ROUNDS : ROUNDS, async (round) => {
    const times = new Map<boolean, number>();
    for (const network of round % 2 === 0 ? [false, true] : [true, false])
      times.set(network, await startSeconds(start, network));
    const [plain = 0, emulated = 0] = [times.get(false), times.get(true)];
    return { plain, emulated, added: emulated - plain };
  });
  const withPeers = async (cluster: BaseCluster): Promise<Pair> => {
    const [us, eu] = await Promise.all([runPeer(cluster, "us", { image }), runPeer(cluster, "eu", { image })]);
    return { cluster, us, eu };
  };
  await using plainCluster = await start({ regions: ["us", "eu"], network: false });
  await using cluster = await start({ regions: ["us", "eu"], network: true });
  const [plain, emulated] = [await withPeers(plainCluster), await withPeers(cluster)];
  const link = await rounds(ROUNDS, (round) => measureLink(plain, emulated, round));
  const rows: Table["rows"] = [
    ["one-way latency with `-latency 40ms`, ms", link.latency],
    ["datagrams lost with `-loss 5%`, %", link.loss],
    ["throughput without this network, MB/s", link.plain],
    ["throughput without a fault, as a ratio to that", link.ratio],
    ["throughput with `-latency 40ms`, MB/s", link.delayed],
    ["`partition` returns after, ms", link.effect],
    ["start of three regions without `network`, s", starts.plain],
    ["added by `network`, s", starts.added],
  ];
  if (image !== undefined)
    rows.push(["the first `partition` without `network` returns after, ms", (await partitionMs(plain)).toFixed(0)]);
  return [{ title: `${kind}: the emulated network`, columns: ["", "measured"], rows }];
}

async function startSeconds(start: Start, network: boolean): Promise<number> {
  const begun = performance.now();
  await using _cluster = await start({ network });
  return (performance.now() - begun) / 1000;
}

async function measureLink(plain: Pair, emulated: Pair, round: number) {
  const { cluster, us, eu } = emulated;
  const speed = async (pair: Pair, megabytes: number): Promise<number> =>
    (await pair.us.call("upload", pair.eu.address, megabytes * MB)) / MB;
  const [plainSpeed, freeSpeed] = [await speed(plain, 2000), await speed(emulated, 2000)];

  await us.call("hold", eu.address);
  await cluster.degrade("us", "eu", { latencyMs: 40 });
  const latency = percentile(await us.call("timeHeld", 20), 0.5) / 2;
  const delayed = await speed(emulated, 100);
  await cluster.heal();

  await cluster.degrade("us", "eu", { loss: 0.05 });
  await us.call("spray", eu.address, `round ${round} `, DATAGRAMS);
  await cluster.heal();
  // The echo of a later datagram shows that the receiver has read all earlier ones.
  await us.call("udp", eu.address, 5_000);
  const loss = 100 * (1 - (await eu.call("countReceived", `round ${round} `)) / DATAGRAMS);
  return {
    latency,
    loss,
    plain: plainSpeed,
    ratio: freeSpeed / plainSpeed,
    delayed,
    effect: await partitionMs(emulated),
  };
}

/** An upper bound on the time until it takes effect, since nothing gets through afterwards. */
async function partitionMs({ cluster, us, eu }: Pair): Promise<number> {
  const begun = performance.now();
  await cluster.partition("eu");
  const elapsedMs = performance.now() - begun;
  if ((await us.call("udp", eu.address, 200)) !== "timeout") throw new Error("a datagram crossed the partition");
  await cluster.heal();
  return elapsedMs;
}
