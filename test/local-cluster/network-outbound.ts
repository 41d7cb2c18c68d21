// Run by its test under scripts/isolated.sh. On a machine with the name server given, and a web server at files.example,
// a partitioned node downloads an artifact. Prints the artifact, and then the result of a lookup without a name server.
import { execFile, execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { promisify } from "node:util";
import { Cluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";

const [nameServer = ""] = process.argv.slice(2);
const WEB = [192, 0, 2, 80];

writeFileSync("/run/resolv.conf", `nameserver ${nameServer}\noptions timeout:30\n`);
execFileSync("mount", ["--bind", "/run/resolv.conf", "/etc/resolv.conf"]);
execFileSync("ip", ["address", "add", "192.0.2.1/24", "dev", "lo"]);
const web = createServer((_, response) => response.end("downloaded")).listen(80, WEB.join("."));
const dns = createSocket("udp4").bind(53, nameServer);
dns.on("message", (query, { address, port }) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const isForAddress = question.at(-3) === 1;
  const header = [...query.subarray(0, 2), 0x81, 0x80, 0, 1, 0, Number(isForAddress), 0, 0, 0, 0];
  const record = isForAddress ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...WEB] : [];
  dns.send(Buffer.from([...header, ...question, ...record]), port, address);
});

await using cluster = await Cluster.start({ regions: ["eu"], natsNodes: 0, network: true, logFolder: false });
await cluster.partition("eu");
const eu = cluster.region("eu");
const Artifacts = [{ GetterSource: "http://files.example/file", RelativeDest: "local/" }];
const task = { Name: "t", Driver: "raw_exec", Config: { command: "sleep", args: ["600"] }, Artifacts };
await eu.request("PUT", "/v1/jobs", { Job: { ID: "j", TaskGroups: [{ Name: "g", Tasks: [task] }] } });
const artifact = await until("the artifact is there", async () => {
  const [allocation] = (await eu.request<{ ID: string }[]>("GET", "/v1/allocations")).body;
  const { status, text } = await eu.request("GET", `/v1/client/fs/cat/${allocation?.ID}?path=t/local/file`);
  return status === 200 && text;
});
console.log(artifact);

web.close();
dns.close();
const [command = "", ...args] = [...(await cluster.commandIn("eu")), "getent", "hosts", "files.example"];
console.log(
  await promisify(execFile)(command, args, { timeout: 20_000 }).catch(({ code }) => `lookup exits with ${code}`),
);
