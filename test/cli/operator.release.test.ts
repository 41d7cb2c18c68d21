// Operator commands on a real agent. test/nomad-parity cannot run them, because they change the whole region.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { jobFile } from "../nomad-parity/job-file.ts";
import { call, type Json } from "../support/api.ts";
import { runJob } from "../support/job-runs.ts";
import { type Agent, runSteppe, startAgent, startSteppe } from "../support/steppe.ts";

let folder: string;
let agent: Agent;
let allocation: Json;

const attempt = (line: string, stdin = "") => runSteppe(line.split(" "), { NOMAD_ADDR: agent.http }, stdin);
const read = async (path: string) => (await call("GET", `${agent.http}/v1/${path}`)).body;

async function steppe(line: string, stdin = ""): Promise<string> {
  const { code, output } = await attempt(line, stdin);
  expect(code, output).toBe(0);
  return output;
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-operator-"));
  const loopback =
    '{{ GetAllInterfaces | include \\"flag\\" \\"loopback\\" | include \\"type\\" \\"ipv4\\" | attr \\"address\\" }}';
  writeFileSync(join(folder, "agent.hcl"), `# Old line ends.\raddresses {\rhttp = "${loopback} 127.0.0.2"\r}\r`);
  const flags = [
    "-meta",
    "rack=r1",
    "-node-pool",
    "default",
    "-bootstrap-expect",
    "1",
    "-alloc-dir",
    join(folder, "alloc"),
  ];
  agent = await startAgent("-dev", "-config", join(folder, "agent.hcl"), ...flags);
  const check = 'check {\nname = "open"\ntype = "tcp"\ninterval = "1s"\ntimeout = "1s"\n}';
  const group = `network {\nport "p" {}\n}\nservice {\nprovider = "nomad"\nname = "app"\nport = "p"\n${check}\n}\nscaling { max = 2 }`;
  allocation = await runJob(agent.http, jobFile({ group }));
});
afterAll(async () => {
  await agent?.process.stop();
  rmSync(folder, { recursive: true });
});

test("the agent applies its flags and HTTP address templates, and config validate checks a file", async () => {
  expect(readdirSync(join(folder, "alloc"))).toContain(allocation.ID);
  expect((await call("GET", `${agent.http.replace("127.0.0.1", "127.0.0.2")}/v1/regions`)).body).toEqual(["global"]);
  writeFileSync(join(folder, "bad.hcl"), "client { enabled = 3 }");
  expect(await attempt(`config validate ${join(folder, "bad.hcl")}`)).toEqual({
    code: 1,
    output: expect.stringContaining("bad.hcl:1:"),
  });
  writeFileSync(join(folder, "good.hcl"), `data_dir = "${folder}"\nbind_addr = "127.0.0.1"\nserver { enabled = true }`);
  expect(await steppe(`config validate ${join(folder, "good.hcl")}`)).toBe("Configuration is valid!\n");
});

test("node meta and node config change a node's metadata and server list", async () => {
  await steppe(`node meta apply -node-id ${allocation.NodeID.slice(0, 8)} -unset rack url=a=b`);
  expect(await steppe("node meta read")).toMatch(
    /Dynamic Meta\nrack = <unset>\nurl {2}= a=b\n\nStatic Meta\n(.*\n)*rack +=/,
  );
  const servers = await steppe("node config -servers");
  expect(await steppe(`node config -update-servers ${servers.trim()}`)).toBe("Updated server list\n");
});

test("alloc checks, scaling policy info, ui -show-url and service delete work on a running job", async () => {
  expect(await steppe(`alloc checks ${allocation.ID}`)).toMatch(/Name += open/);
  const [policy] = await read("scaling/policies");
  expect(await steppe(`scaling policy info ${policy.ID.slice(0, 8)}`)).toMatch(/Max += 2/);
  expect(await steppe("ui -show-url app")).toContain(`${agent.http}/ui/#/jobs/app%40default`);
  await steppe(`service delete app ${(await read("service/app"))[0].ID}`);
  expect(await read("service/app")).toEqual([]);
});

test("evaluations are deleted only while the broker is paused", async () => {
  expect((await attempt(`eval delete ${allocation.EvalID}`)).code).toBe(1);
  await steppe("operator scheduler set-config -pause-eval-broker -preempt-batch-scheduler");
  await steppe("job eval -detach app");
  const filter = '-filter Status=="pending"';
  expect(await attempt(`eval delete ${filter}`)).toEqual({
    code: 1,
    output: expect.stringContaining("1 evaluations match"),
  });
  expect(await steppe(`eval delete ${filter} -yes`)).toBe("Successfully deleted 1 evaluation\n");
  expect((await attempt("operator scheduler set-config -check-index 1 -pause-eval-broker=false")).code).toBe(1);
  await steppe("operator scheduler set-config -pause-eval-broker=false");
  const PreemptionConfig = { SystemSchedulerEnabled: true, BatchSchedulerEnabled: true };
  expect((await read("operator/scheduler/configuration")).SchedulerConfig).toMatchObject({
    PauseEvalBroker: false,
    PreemptionConfig,
  });
});

test("operator commands manage root keys, autopilot and peers, and print metrics", async () => {
  const [, id] =
    /^(\S+) +prepublished/m.exec(await steppe("operator root keyring rotate -prepublish 1h -verbose")) ?? [];
  expect(await steppe(`operator root keyring remove ${id}`)).toContain(id);
  expect(await steppe("operator root keyring rotate -now")).toContain("active");
  await steppe("operator autopilot set-config -max-trailing-logs 7");
  await steppe("operator autopilot set-config -cleanup-dead-servers=false -min-quorum 3 -server-stabilization-time 1m");
  await steppe(
    "operator autopilot set-config -enable-redundancy-zones -disable-upgrade-migration -enable-custom-upgrades",
  );
  expect((await steppe("operator autopilot get-config")).replace(/ +/g, " ").trim().split("\n")).toEqual([
    "CleanupDeadServers = false",
    "LastContactThreshold = 200ms",
    "MaxTrailingLogs = 7",
    "MinQuorum = 3",
    "ServerStabilizationTime = 1m0s",
    "EnableRedundancyZones = true",
    "DisableUpgradeMigration = true",
    "EnableCustomUpgrades = true",
  ]);
  expect(await steppe("operator raft list-peers")).toContain("leader");
  await steppe(`operator raft transfer-leadership -peer-address ${await read("status/leader")}`);
  expect(await steppe("operator metrics -format prometheus")).toMatch(/^nomad_nomad_autopilot_healthy.* 1$/m);
  await steppe("system reconcile summaries");
  expect(await steppe(`server join ${await read("status/leader")}`)).toContain("Joined");
});

test("operator api sends standard input, and fails with the status", async () => {
  await steppe("operator api -X PUT /v1/var/sent", '{"Items": {"a": "b"}}');
  expect((await read("var/sent")).Items).toEqual({ a: "b" });
  expect(await attempt("operator api /v1/job/none")).toEqual({ code: 1, output: "job not found" });
});

test("var lock excludes a second holder, keeps the items, and passes on the exit code", async () => {
  await steppe("var put guarded a=b");
  const holder = await startSteppe(["var", "lock", "guarded", "echo held; exec sleep 600"], { NOMAD_ADDR: agent.http });
  await holder.line(({ msg }) => msg === "held");
  expect(await steppe("var lock -early-return guarded echo second")).toBe("");
  await holder.stop();
  expect(await attempt("var lock guarded exit 7")).toEqual({ code: 7, output: "" });
  expect((await read("var/guarded")).Items).toEqual({ a: "b" });
});

test("operator debug collects state and logs without an error", async () => {
  const [, path = ""] = /directory: (.*)/.exec(await steppe(`operator debug -duration 1s -output ${folder}`)) ?? [];
  const files = readdirSync(path, { recursive: true }).map(String);
  expect(files.filter((it) => it.endsWith(".error"))).toEqual([]);
  expect(files).toContain(`client/${allocation.NodeID}/agent-monitor.log`);
  const { HostData } = JSON.parse(readFileSync(join(path, `client/${allocation.NodeID}/agent-host.json`), "utf8"));
  // Nomad's Go client accepts only strings as the values of `Network`.
  expect(new Set(HostData.Network.flatMap(Object.values).map((it: unknown) => typeof it))).toEqual(new Set(["string"]));
  expect(JSON.parse(readFileSync(join(path, "interval/0/jobs.json"), "utf8"))).toMatchObject([{ ID: "app" }]);
});

test("job run -json names the input that is not valid JSON", async () => {
  expect((await attempt("job run -json -", "{")).output).toContain("standard input is not valid JSON");
});
