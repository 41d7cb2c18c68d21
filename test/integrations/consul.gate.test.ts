// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// A real `consul`, found on PATH: the contract, and the services of jobs on a real agent.
import { text } from "node:stream/consumers";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { jobFile, STDOUT } from "../nomad-parity/job-file.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { type Agent, startAgent } from "../support/steppe.ts";
import { consulContract } from "./consul-contract.ts";
import { AGENT_TOKEN, type LoopbackServer, serve } from "./loopback.ts";
import { type RealProgram, startConsul } from "./real-programs.ts";

let consul: RealProgram;
let disguise: LoopbackServer;
let agent: Agent;

beforeAll(async () => {
  const tokens = `tokens { master = "${AGENT_TOKEN}", agent = "${AGENT_TOKEN}" }`;
  consul = await startConsul(`acl { enabled = true, default_policy = "deny", ${tokens} }`);
  // As in Nomad, services require Consul 1.8. Only 1.7.3 can be installed, so this proxy reports it as 1.8.0.
  disguise = await serve(async (request, response) => {
    const headers = { "X-Consul-Token": String(request.headers["x-consul-token"]) };
    const { method = "GET", url } = request;
    const answer = await fetch(consul.address + url, { method, headers, body: (await text(request)) || null });
    response.writeHead(answer.status).end((await answer.text()).replaceAll('"1.7.3"', '"1.8.0"'));
  });
  agent = await startAgent("-dev", "-consul-address", disguise.address, "-consul-token", AGENT_TOKEN);
});
afterAll(async () => {
  await agent?.process.stop();
  disguise?.[Symbol.dispose]();
  await consul?.process.kill();
});

consulContract(() => ({ address: consul.address, setKey: (key, value) => consul.api("PUT", `kv/${key}`, value) }));

/** Runs a job with one service, and returns its allocation once its health has been judged. */
async function judged(id: string, service: string, deadline = "8s"): Promise<Json> {
  const job = `update {\nmin_healthy_time = "200ms"\nhealthy_deadline = "${deadline}"\n}`;
  const JobHCL = jobFile({ id, job, task: `env { TIER = "web" }\nservice {\nname = "${id}"\n${service}\n}` });
  const { body: Job } = await call("PUT", `${agent.http}/v1/jobs/parse`, { JobHCL });
  expect(await call("PUT", `${agent.http}/v1/jobs`, { Job })).toMatchObject({ status: 200 });
  const isJudged = ([first]: Json[]) => typeof first?.DeploymentStatus?.Healthy === "boolean";
  return (await watchUntil(`${agent.http}/v1/job/${id}/allocations`, isJudged)).body[0];
}

const check = (fields: string) => `check {\ninterval = "1s"\ntimeout = "1s"\n${fields}\n}`;

test.concurrent("Consul has a service with its task's variables, tagged addresses and HTTP check", async () => {
  using site = await serve(
    (request, response) => void response.writeHead(request.url === "/" ? 302 : 200, { Location: "/up" }).end(),
  );
  const place = `address = "127.0.0.1"\nport = ${new URL(site.address).port}`;
  const more = 'tags = ["${TIER}"]\ntagged_addresses { wan = "192.0.2.1" }';
  const { DeploymentStatus } = await judged("site", `${place}\n${more}\n${check('type = "http"\npath = "/"')}`, "5m");
  expect(DeploymentStatus.Healthy).toBe(true);
  // The node reads checks from Consul's agent, which copies their results to the catalog only later.
  await eventually("the catalog lists the service as passing", async () => {
    const Service = { Tags: ["web"], TaggedAddresses: { wan: { Address: "192.0.2.1" } } };
    expect(await consul.api("GET", "health/service/site?passing")).toMatchObject([{ Service }]);
  });
});

test.concurrent("an allocation whose service Consul refuses is not healthy, and its task says why", async () => {
  const { DeploymentStatus, TaskStates } = await judged("refused", 'meta = { "a.b" = "c" }');
  expect(DeploymentStatus.Healthy).toBe(false);
  expect(TaskStates.main.Events.map((it: Json) => it.DisplayMessage).join()).toMatch(/Consul.*a\.b/);
});

test.concurrent("a script check that exits with 1 is a warning", async () => {
  await judged("warned", check('type = "script"\ncommand = "/bin/false"'));
  await eventually("Consul has the result", async () => {
    expect(await consul.api("GET", "health/checks/warned")).toMatchObject([{ Status: "warning" }]);
  });
});

test.concurrent("a task's service is deregistered from Consul during a restart, and registered again after it", async () => {
  const script = "trap 'echo signalled' INT; echo ready; while :; do sleep 0.1; done";
  const JobHCL = jobFile({ id: "slow", script, task: 'kill_timeout = "30s"\nservice { name = "slow" }' });
  const { body: Job } = await call("PUT", `${agent.http}/v1/jobs/parse`, { JobHCL });
  await call("PUT", `${agent.http}/v1/jobs`, { Job });
  // Consul can learn of the task's start before the servers do.
  const isRunning = ([first]: Json[]) => first?.ClientStatus === "running";
  const [{ ID }] = (await watchUntil(`${agent.http}/v1/job/slow/allocations`, isRunning)).body;
  const isListed = async () =>
    Object.values<Json>(await consul.api("GET", "agent/services")).some((it) => it.Service === "slow");
  const printed = async (word: string) =>
    (await call("GET", `${agent.http}/v1/client/fs/cat/${ID}?path=${STDOUT}`)).text.includes(word);
  await until("it is ready and listed", async () => (await printed("ready")) && (await isListed()));

  const restarted = call("PUT", `${agent.http}/v1/client/allocation/${ID}/restart`, {});
  await until("it is signalled and unlisted", async () => (await printed("signalled")) && !(await isListed()));
  const { body } = await call("GET", `${agent.http}/v1/allocation/${ID}`);
  expect(body.TaskStates.main).toMatchObject({ State: "running", Restarts: 0 });
  const endTask = () => call("PUT", `${agent.http}/v1/client/allocation/${ID}/signal`, { Signal: "SIGTERM" });
  await endTask();
  expect(await restarted).toMatchObject({ status: 200 });
  await until("it is listed again", isListed);
  // Otherwise the agent's stop would wait for the kill timeout.
  await endTask();
});
