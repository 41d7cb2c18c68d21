// Three regions that run a job with failover, while the link between two of them is slow and loses packets. Two Nomad
// regions run on the same two machines, and get the same requests.
import { readFile, writeFile } from "node:fs/promises";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, until } from "@steppe/cluster";
import { NOMAD_VERSION, needNomad, nomadFrom } from "../../test/nomad-parity/systems.ts";
import { call, type Json } from "../../test/support/api.ts";
import { startSteppe } from "../../test/support/steppe.ts";
import { figure, type Scenario } from "./scenario.ts";

const listOf = (text: string) => text.split(",").map(Number);
/** Each way. Every latency has a cluster of its own, and they run side by side. */
const LATENCIES_MS = listOf(process.env.BENCH_LATENCIES ?? "50,150,400,800");
const LOSSES_PERCENT = listOf(process.env.BENCH_LOSSES ?? "0,1,5,15");
const REQUESTS = 240;
const REQUEST_EVERY_MS = 500;
const REQUEST_LIMIT_MS = 30_000;
const COMMAND_LIMIT_MS = 60_000;
const WAIT = { timeoutMs: 180_000, pauseMs: 500 };
const JOB = join(import.meta.dirname, "../../examples/chaos/failover.nomad.hcl");
const NOMAD_PORTS = { http: 14646, rpc: 14647, serf: 14648 };

/** Sends a request to the server of us, and resolves with whether it succeeded. */
type Send = (method: string, path: string, body?: object) => Promise<boolean>;

interface Row {
  readonly cells: string[];
  readonly hasFailed: boolean;
}

export const poorLinks: Scenario = {
  name: "poor-links",
  summary: `forwarding, a deploy and a drain over slow and lossy links, beside Nomad ${NOMAD_VERSION}; BENCH_LATENCIES and BENCH_LOSSES choose rows`,
  async run() {
    needNomad();
    const rows = (await Promise.all(LATENCIES_MS.map(rowsAt))).flat();
    const forwarded = ["succeed", "median s", "99th percentile s"];
    const columns = ["each way", "loss", ...forwarded, "deploy s", "drain s", "failovers"];
    return [
      {
        title: `A poor link between us and eu; ${REQUESTS} reads and writes through us for eu`,
        columns: [...columns, ...forwarded.map((it) => `Nomad: ${it}`)],
        rows: rows.map(({ cells }) => cells),
        hasFailed: rows.some(({ hasFailed }) => hasFailed),
      },
    ];
  },
};

async function rowsAt(latencyMs: number): Promise<Row[]> {
  await using cluster = await Cluster.start({ regions: ["us", "eu", "ap"], natsNodes: 0, network: true });
  await using nomads = new AsyncDisposableStack();
  const nomad = await startNomads(cluster, nomads);
  const steppe = sender(new URL(cluster.process("us/server-1").directHttp ?? ""), new Agent({ keepAlive: true }));
  const rows: Row[] = [];
  await cluster.run(JOB, { timeoutMs: WAIT.timeoutMs });
  for (const percent of LOSSES_PERCENT) {
    await until("both systems forward", async () => (await forward(steppe, 0)) && (await forward(nomad, 0)), WAIT);
    const before = await failoversOf(cluster);
    await cluster.degrade("us", "eu", { latencyMs, loss: percent / 100 });
    const [own, theirs, ends] = await Promise.all([load(steppe), load(nomad), deployAndDrain(cluster, rows.length)]);
    await recover(cluster);
    const failovers = (await failoversOf(cluster)).filter((it) => !before.includes(it)).length;
    const seconds = ends.map((ms) => (ms === undefined ? "did not end" : figure(ms / 1000)));
    const cells = [`${latencyMs} ms`, `${percent}%`, ...summary(own), ...seconds, `${failovers}`, ...summary(theirs)];
    const isKept = own.length >= 0.99 * REQUESTS && !ends.includes(undefined) && failovers === 0;
    console.error(cells.join(" | "));
    rows.push({ cells, hasFailed: latencyMs <= 400 && percent <= 5 && !isKept });
  }
  return rows;
}

/** Reads and writes alternate. */
function forward(send: Send, n: number): Promise<boolean> {
  if (n % 2 === 0) return send("GET", "/v1/nodes?region=eu");
  return send("PUT", `/v1/var/bench/${n}?region=eu`, { Items: { n: `${n}` } });
}

/** The milliseconds of the requests that succeeded, shortest first. */
async function load(send: Send): Promise<number[]> {
  const timed = async (n: number) => {
    await sleep(n * REQUEST_EVERY_MS);
    const sentMs = performance.now();
    return (await forward(send, n)) ? [performance.now() - sentMs] : [];
  };
  return (await Promise.all(Array.from({ length: REQUESTS }, (_, n) => timed(n)))).flat().sort((a, b) => a - b);
}

function summary(times: readonly number[]): string[] {
  const at = (share: number) => figure((times[Math.floor(share * times.length)] ?? Number.NaN) / 1000);
  return [`${figure((100 * times.length) / REQUESTS)}%`, at(0.5), at(0.99)];
}

/** The milliseconds that each command takes through us; undefined if it fails, or runs into the limit. */
async function deployAndDrain(cluster: Cluster, round: number): Promise<(number | undefined)[]> {
  const file = join(cluster.folder, "shop.nomad.hcl");
  await writeFile(file, (await readFile(JOB, "utf8")).replace('RELEASE = "1"', `RELEASE = "${round + 2}"`));
  const timed = async (...args: string[]) => {
    const begunMs = performance.now();
    const command = await startSteppe(args, { NOMAD_ADDR: cluster.process("us/server-1").directHttp });
    const limit = setTimeout(() => command.kill(), COMMAND_LIMIT_MS);
    await command.ended;
    clearTimeout(limit);
    if (command.child.exitCode === 0) return performance.now() - begunMs;
    console.error(`steppe ${args.join(" ")}: ${command.lines.at(-1)?.msg}`);
    return undefined;
  };
  return [await timed("job", "run", file), await timed("region", "drain", "eu")];
}

async function recover(cluster: Cluster): Promise<void> {
  await cluster.heal();
  await cluster.region("eu").api.call("PUT /v1/operator/region/{id}/undrain", { id: "eu" });
  const isBack = async () => {
    const { Status, FailoverHistory } = await regionsOfShop(cluster);
    return Status === "healthy" && (FailoverHistory ?? []).every(({ EndTime }: Json) => EndTime > 0);
  };
  await until("the job has failed back", isBack, WAIT);
}

/** When each failover began that was not a drain. */
async function failoversOf(cluster: Cluster): Promise<number[]> {
  const { FailoverHistory } = await regionsOfShop(cluster);
  return (FailoverHistory ?? []).flatMap(({ Reason, CoverTime }: Json) => (Reason === "draining" ? [] : CoverTime));
}

async function regionsOfShop(cluster: Cluster): Promise<Json> {
  return (await call("GET", `${cluster.region("ap").http}/v1/job/shop/regions`)).body;
}

/** Starts a Nomad server beside the servers of us and eu, each as a region of its own. */
async function startNomads(cluster: Cluster, running: AsyncDisposableStack): Promise<Send> {
  const { Members } = (await call("GET", `${cluster.region("us").http}/v1/agent/members`)).body;
  const hostOf = (region: string): string => Members.find(({ Tags }: Json) => Tags.region === region).Addr;
  for (const region of ["us", "eu"]) {
    const [file, addresses] = ["hcl", "addresses.hcl"].map((it) => join(cluster.folder, `nomad-${region}.${it}`));
    const server = `
      name     = "${region}"
      region   = "${region}"
      data_dir = "${join(cluster.folder, `nomad-${region}`)}"
      ports { ${Object.entries(NOMAD_PORTS)
        .map(([name, port]) => `\n${name} = ${port}`)
        .join("")} \n}
      limits { http_max_conns_per_client = 0 }
      server {
        enabled          = true
        bootstrap_expect = 1
        server_join {
          retry_join     = ["${hostOf(region === "us" ? "eu" : "us")}:${NOMAD_PORTS.serf}"]
          retry_interval = "1s"
        }
      }\n`;
    const advertised = Object.keys(NOMAD_PORTS).map((name) => `${name} = "${hostOf(region)}"`);
    await writeFile(file as string, server);
    await writeFile(addresses as string, `bind_addr = "${hostOf(region)}"\nadvertise {\n${advertised.join("\n")}\n}\n`);
    const nomad = nomadFrom(file as string, addresses, await cluster.commandIn(`${region}/server-1`));
    running.defer(() => nomad.kill());
  }
  const url = new URL(`http://${hostOf("us")}:${NOMAD_PORTS.http}`);
  const agent = new Agent({ keepAlive: true });
  agent.createConnection = (_, made) => {
    cluster.connect(url.hostname, NOMAD_PORTS.http).then(
      (socket) => made?.(null, socket),
      (error: Error) => made?.(error, undefined as never),
    );
    return undefined;
  };
  running.defer(() => agent.destroy());
  return sender(url, agent);
}

function sender(server: URL, agent: Agent): Send {
  return (method, path, body) =>
    new Promise((resolve) => {
      const options = { method, agent, signal: AbortSignal.timeout(REQUEST_LIMIT_MS) };
      request(new URL(path, server), options, (response) => resolve(response.resume().statusCode === 200))
        .on("error", () => resolve(false))
        .end(body && JSON.stringify(body));
    });
}
