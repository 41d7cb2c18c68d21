// What Steppe is for, told while it happens: three regions, a job registered from one into another and watched until it
// runs, and again while a server of that region is killed.
import type { AllocListStub, ApiClient } from "@steppe/api-client";
import { apiAt } from "./api.ts";
import { Cluster } from "./cluster.ts";
import type { Region } from "./region.ts";
import { until } from "./until.ts";

const RUN_TIMEOUT_MS = 60_000;

/** `say` gets each line as soon as it is true. */
export async function demo(say: (line: string) => void): Promise<void> {
  await using cluster = await Cluster.start({ regions: ["us", "eu", "ap"], logFolder: false, onProgress: say });
  const [us, eu] = [cluster.region("us"), cluster.region("eu")];
  for (const { name, nats, servers, clients } of cluster.regions) {
    const parts = [counted(nats, "nats-server"), counted(servers, "server"), counted(clients, "node agent")];
    say(`Region ${name} is up: ${parts.filter((it) => it !== "").join(", ")}; it serves ${servers[0]?.http}`);
  }
  await registerAcross(us, eu, "hello", say);
  const [victim, survivor] = eu.servers;
  if (victim === undefined || survivor === undefined) {
    say("With nats-server, a region has several servers, and the demo goes on to kill one.");
    return;
  }
  await victim.kill();
  say(`Killed ${victim.id} (SIGKILL).`);
  await registerAcross(us, eu, "hello-again", say);
  const jobs = await apiAt(eu.http, eu.token, RUN_TIMEOUT_MS).call("GET /v1/jobs");
  say(`${survivor.id} has both jobs: ${jobs.map(({ ID, Status }) => `${ID} (${Status})`).join(", ")}.`);
}

async function registerAcross(from: Region, to: Region, id: string, say: (line: string) => void): Promise<void> {
  const api = apiAt(from.http, from.token, RUN_TIMEOUT_MS).with({ region: to.name });
  const sent = performance.now();
  await api.call("PUT /v1/job/{id}", { id, body: { Job: demoJob(id) } }).catch((cause: Error) => {
    throw new Error(`registering ${id} was refused: ${cause.message}`, { cause });
  });
  const took = (performance.now() - sent).toFixed(1);
  say(`Registered job "${id}" through ${from.name} into ${to.name} in ${took} ms.`);
  const allocations = await allRunning(api, id);
  say(`A blocking query through ${from.name} saw it run ${Math.round(performance.now() - sent)} ms after the request:`);
  for (const { ID, Name, NodeName } of allocations) say(`  ${Name} on ${NodeName} (${ID.slice(0, 8)})`);
  const here = await from.request("GET", `/v1/job/${id}`);
  say(`In ${from.name} itself the job does not exist (${here.status} ${here.text}): it lives in ${to.name} alone.`);
}

/** Unlike `api.watch`, it retries a failed query: a server may just have been killed. */
function allRunning(api: ApiClient, id: string): Promise<AllocListStub[]> {
  const query = { index: 0, wait: "5s" };
  const attempt = async () => {
    const { body, index } = await api.reply("GET /v1/job/{id}/allocations", { id, query });
    query.index = index;
    return body.length > 0 && body.every(({ ClientStatus }) => ClientStatus === "running") && body;
  };
  return until("all allocations run", attempt, { timeoutMs: RUN_TIMEOUT_MS, pauseMs: 0 });
}

function counted(parts: readonly unknown[], name: string): string {
  if (parts.length === 0) return "";
  return `${parts.length} ${name}${parts.length > 1 ? "s" : ""}`;
}

/** Three processes that say hello and go on running. */
export function demoJob(id: string) {
  const script = 'echo "hello from $NOMAD_ALLOC_NAME in $NOMAD_REGION"; exec sleep 3600';
  const task = {
    Name: "greet",
    Driver: "raw_exec",
    Config: { command: "/bin/sh", args: ["-c", script] },
    Resources: { CPU: 50, MemoryMB: 32 },
  };
  return { ID: id, Type: "service", Datacenters: ["dc1"], TaskGroups: [{ Name: "greeters", Count: 3, Tasks: [task] }] };
}
