// Starts an agent, registers a job, and prints the files of packages/ that had a part in it.
import { Session } from "node:inspector/promises";
import { devConfig, startAgent } from "@steppe/agent";
import { silentLogger } from "@steppe/model";

const { config } = devConfig({ ports: { http: 0, rpc: 0 }, logLevel: "silent" });
const withoutNode = { ...config, client: { ...config.client, enabled: false } };
const agent = await startAgent(withoutNode, silentLogger, () => undefined);

async function register(ID: string): Promise<void> {
  const task = { Name: "main", Driver: "mock_driver" };
  const Job = { ID, Type: "batch", TaskGroups: [{ Name: "main", Tasks: [task] }] };
  const reply = await fetch(`http://${agent.http}/v1/job/${ID}`, { method: "PUT", body: JSON.stringify({ Job }) });
  if (!reply.ok) throw new Error(await reply.text());
}

// Modules run their own first lines by then.
await register("first");
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
await session.post("Profiler.takePreciseCoverage");
await register("second");
const { result } = await session.post("Profiler.takePreciseCoverage");
for (const { url, functions } of result) {
  const file = url.split("/packages/")[1];
  if (file !== undefined && functions.some(({ ranges }) => ranges[0]?.count)) console.log(file);
}
session.disconnect();
await agent.close();
