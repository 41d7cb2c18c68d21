// Compares `degrade -rate` with the kernel's token bucket filter, on a TCP download that began at full speed.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "@steppe/cluster/testing";
import { expect, onTestFinished, test } from "vitest";

const RATE = 10_000;
const [SETTLING_MS, MEASURED_MS] = [3_000, 30_000];

/** Prints where it listens. */
const SERVER = `const server = net.createServer((socket) => fs.createReadStream("/dev/zero").pipe(socket.on("error", () => {})));
  const [device, [{ address }]] = Object.entries(os.networkInterfaces()).find(([name]) => name !== "lo");
  server.listen(0, () => console.log(JSON.stringify({ device, host: address, port: server.address().port })));`;
/** Prints the bytes received: once its window has grown, and for each line of input. */
const CLIENT = `const socket = net.connect(JSON.parse(process.argv[1]));
  const print = () => console.log(String(socket.bytesRead));
  socket.on("data", ({ length }) => socket.bytesRead >= 5e7 && socket.bytesRead - length < 5e7 && print());
  process.stdin.on("data", print);`;

async function startOn(cluster: Cluster, machine: string, ...script: string[]) {
  const [command = "", ...args] = [...(await cluster.commandIn(machine)), process.execPath, "-e", ...script];
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(() => void child.kill());
  const output = async () => String(await once(child.stdout, "data"));
  return { child, output, greeting: await output() };
}

/** In bytes per second. `limit` gets the sender's network interface. */
async function throughputUnder(cluster: Cluster, limit: (device: string) => unknown): Promise<number> {
  const server = await startOn(cluster, "us/client-1", SERVER);
  const client = await startOn(cluster, "eu/client-1", CLIENT, server.greeting);
  const sampleAfter = async (ms: number) => {
    await sleep(ms);
    client.child.stdin.write("\n");
    return { bytes: Number(await client.output()), ms: performance.now() };
  };
  await limit(JSON.parse(server.greeting).device);
  const [first, last] = [await sampleAfter(SETTLING_MS), await sampleAfter(MEASURED_MS)];
  for (const { child } of [client, server]) child.kill();
  return (1000 * (last.bytes - first.bytes)) / (last.ms - first.ms);
}

test("a running download gets about the rate limit, as under the kernel's tbf", async () => {
  const cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, network: true });
  onTestFinished(() => cluster.close());
  const [command = "", ...args] = [...(await cluster.commandIn("us/client-1")), "tc"];

  const emulated = await throughputUnder(cluster, () => cluster.degrade("us", "eu", { rate: RATE }));
  await cluster.heal();
  const real = await throughputUnder(cluster, (device) =>
    execFileSync(command, [
      ...args,
      ...`qdisc add dev ${device} root tbf rate ${RATE}bps burst 1600 limit 9100`.split(" "),
    ]),
  );

  expect(emulated).toBeGreaterThan(0.75 * RATE);
  expect(emulated).toBeLessThan(1.1 * RATE);
  expect(Math.abs(emulated - real)).toBeLessThan(0.25 * RATE);
});
