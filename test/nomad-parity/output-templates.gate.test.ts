// `-t` of Steppe's command and of Nomad's, against the same agent: the outputs must be equal to the byte.
import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { promisify } from "node:util";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { type Agent, runSteppe, startAgent } from "../support/steppe.ts";
import { jobFile, QUICK_UPDATE, templateBlock } from "./job-file.ts";
import { ENVIRONMENT, NOMAD, needNomad } from "./systems.ts";

const WEB = jobFile({
  id: "web",
  job: 'meta = { "team.name" = "ops" }',
  group: `${QUICK_UPDATE}
    scaling {
      max    = 3
      policy { target = 1000000 }
    }
    network {
      port "http" {}
    }
    service {
      name     = "web"
      provider = "nomad"
      port     = "http"
      tags     = ["a", "b"]
      check {
        type      = "tcp"
        interval  = "1h"
        timeout   = "1s"
        on_update = "ignore"
      }
    }`,
  task: templateBlock("local/a", "a", 'wait {\nmin = "1s"\nmax = "2s"\n}'),
});

let agent: Agent;
let env: NodeJS.ProcessEnv;
/** What the placeholders in the commands stand for. */
let ids: Record<string, string>;

beforeAll(async () => {
  needNomad();
  agent = await startAgent("-dev", "-acl-enabled");
  const { SecretID } = (await call("PUT", `${agent.http}/v1/acl/bootstrap`)).body;
  env = { ...ENVIRONMENT, NOMAD_ADDR: agent.http, NOMAD_TOKEN: SecretID, TZ: "Europe/Berlin", GREETING: "hello" };
  const api = async (method: string, path: string, body?: unknown): Promise<Json> => {
    const answer = await call(method, `${agent.http}/v1/${path}`, body, { headers: { "X-Nomad-Token": SecretID } });
    if (answer.status !== 200) throw new Error(`${path}: ${answer.text}`);
    return answer.body;
  };
  await api("PUT", "var/a", { Items: { "db.user": "me" } });
  await api("PUT", "acl/policy/reader", { Name: "reader", Rules: 'node { policy = "read" }' });
  const role = await api("PUT", "acl/role", { Name: "readers", Policies: [{ Name: "reader" }] });
  await api("PUT", "acl/token", { Type: "client", Roles: [{ ID: role.ID }], ExpirationTTL: "1h" });
  const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
  const Config = { JWTValidationPubKeys: [key], ClaimMappings: { "a.b": "c" }, ClockSkewLeeway: "1m" };
  await api("PUT", "acl/auth-method", { Name: "ci", Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config });
  const rule = await api("PUT", "acl/binding-rule", { AuthMethod: "ci", BindType: "role", BindName: "readers" });
  await api("PUT", "namespace/newer", { Name: "newer" });
  // Two versions, so that lists have an order.
  for (const JobHCL of [WEB.replace("sleep 600", "sleep 601"), WEB]) {
    await api("PUT", "jobs", { Job: await api("PUT", "jobs/parse", { JobHCL }) });
    await eventually("the job is deployed", async () => {
      expect((await api("GET", "job/web")).Stable).toBe(true);
      expect((await api("GET", "evaluations")).filter((it: Json) => it.Status === "pending")).toEqual([]);
    });
  }
  const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
  const Volume = { Name: "data", PluginID: "mkdir", RequestedCapabilities };
  const VOLUME = (await api("PUT", "volume/host/create", { Volume })).Volume.ID;
  await eventually("the volume is ready", async () => {
    expect((await api("GET", `volume/host/${VOLUME}`)).State).toBe("ready");
  });
  const allocations: Json[] = await api("GET", "job/web/allocations");
  const { ID: ALLOC, EvalID: EVAL, NodeID: NODE } = allocations.find((it) => it.JobVersion === 1);
  const [[{ ID: DEPLOYMENT }], [{ ID: POLICY }]] = [
    await api("GET", "deployments"),
    await api("GET", "scaling/policies"),
  ];
  ids = { ALLOC, EVAL, NODE, DEPLOYMENT, POLICY, VOLUME, RULE: rule.ID };
});

afterAll(() => agent?.process.stop());

/** `FORMAT` in the command stands for the flags that choose the output. */
function argumentsOf(command: string, format: readonly string[]): string[] {
  return command.split(" ").flatMap((word) => (word === "FORMAT" ? format : (ids[word] ?? word)));
}

async function nomad(args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(NOMAD, args, { env })).stdout;
}

async function expectSameOutput(command: string, template: string): Promise<void> {
  const args = argumentsOf(
    command,
    command.startsWith("var ") ? ["-out=go-template", "-template", template] : ["-t", template],
  );
  const [steppe, expected] = await Promise.all([runSteppe(args, env), nomad(args)]);
  expect(steppe).toEqual({ code: 0, output: expected });
}

test.each([
  [
    "node status FORMAT -self",
    `{{index .Attributes "kernel.name"}} {{.Attributes.missing}} [{{index .Attributes "missing"}}] {{len .Meta}}
    {{range $name, $it := .Drivers}}{{if $it.Healthy}}{{$name | sprig_upper}} {{end}}{{end}}
    {{.DrainStrategy}} {{.NodeResources.Memory.MemoryMB | printf "%d MB"}} {{gt .ModifyIndex 1}}
    {{index .Attributes "nomad.version" | sprig_splitList "." | sprig_first}} {{.Datacenter | sprig_quote}}
    {{sprig_env "GREETING"}} {{sprig_expandenv "$GREETING, you"}}`,
  ],
  [
    "alloc status FORMAT ALLOC",
    `{{with index .TaskStates "main"}}{{.State}} {{.StartedAt}} {{.FinishedAt}} {{.FinishedAt.IsZero}} {{eq .Restarts 0}}
    {{.StartedAt.Format "Jan 2 15:04:05.000"}} {{.StartedAt.Unix}} {{sprig_toJson .StartedAt}}
    {{sprig_date "2006-01-02 15:04 MST Z07:00" .StartedAt}} {{sprig_dateInZone "15:04 -0700" .StartedAt "Asia/Kolkata"}}
    {{range .Events}}{{.Time}} {{.Type}};{{end}}{{end}} {{index .TaskStates "missing"}}
    {{range .AllocatedResources.Shared.Ports}}{{if eq .Label "http"}}{{.HostIP}}:{{.Value}}{{end}}{{end}}
    {{.CreateTime}} {{sprig_div .CreateTime 1000000000 | sprig_date "15:04"}} {{slice .ID 0 8}} {{.DeploymentStatus.Healthy}}`,
  ],
  [
    "job inspect FORMAT web",
    `{{index .Meta "team.name"}} {{.Meta}} {{sprig_toJson .Meta}} {{.Datacenters}} {{len .Affinities}} {{.Periodic}}
    {{range .TaskGroups}}{{.Count}} {{.Update.MinHealthyTime}} {{.RestartPolicy.Interval.Minutes}} {{.Scaling.Max}}
    {{.Scaling.Policy.target}} {{sprig_toJson .RestartPolicy.Delay}}
    {{range .Tasks}}{{.Config.command}} {{index .Config "args" 0}} {{.Config.missing}} {{.Env}} {{.KillTimeout}}{{end}}{{end}}`,
  ],
  [
    "job status FORMAT web",
    '{{range .}}{{(index .Summary.Summary "g").Running}} {{range .Allocations}}{{.JobVersion}}{{end}}{{end}}',
  ],
  ["var get FORMAT a", '{{index .Items "db.user"}} {{range $key, $value := .Items}}{{$key}}={{$value}}{{end}}'],
  ["agent-info FORMAT", "{{.Config.Region}} {{.Member.Name}} {{.Stats.nomad.leader}}"],
  [
    "operator metrics FORMAT",
    `{{range .Gauges}}{{if eq .Name "nomad.client.allocations.running"}}{{.Value}} {{len .DisplayLabels}}{{end}}{{end}}`,
  ],
])("%s", expectSameOutput);

/** Fields that the compatibility page lists as missing, and one that Go prints by a method of its own. */
const NOT_COMPARED = /\.(DiskSize|LastContact|LastIndex|OIDCClientAssertion|RequestTime|Reschedule)=|^\$\.Services=/;

/** An action for each field of a value that Nomad's command has printed as JSON. */
function actionsFor(value: Json, path: string): string[] {
  const children = Object.entries(value ?? {});
  if (typeof value !== "object" || children.length === 0) return [`${path}={{${path}}}`];
  return children.flatMap(([key, item]) => {
    if (Array.isArray(value)) return Number(key) > 0 ? [] : actionsFor(item, `(index ${path} 0)`);
    const isName = /^[A-Za-z]\w*$/.test(key);
    return actionsFor(item, isName ? `${path}.${key}` : `(index ${path} ${JSON.stringify(key)})`);
  });
}

test.for([
  "acl auth-method info FORMAT ci",
  "acl auth-method list FORMAT",
  "acl binding-rule info FORMAT RULE",
  "acl binding-rule list FORMAT",
  "acl policy list FORMAT",
  "acl role list FORMAT",
  "acl token list FORMAT",
  "alloc checks FORMAT ALLOC",
  "alloc status FORMAT",
  "alloc status FORMAT ALLOC",
  "deployment list FORMAT",
  "deployment status FORMAT DEPLOYMENT",
  "eval list FORMAT",
  "eval status FORMAT EVAL",
  "job allocs FORMAT web",
  "job deployments FORMAT web",
  "job deployments -latest FORMAT web",
  "job history FORMAT web",
  "job inspect FORMAT",
  "job inspect FORMAT web",
  "job status FORMAT",
  "job status FORMAT web",
  "namespace list FORMAT",
  "namespace status FORMAT default",
  "node meta read FORMAT",
  "node pool info FORMAT default",
  "node pool jobs FORMAT default",
  "node pool list FORMAT",
  "node pool nodes FORMAT default",
  "node status FORMAT",
  "node status FORMAT NODE",
  "operator scheduler get-config FORMAT",
  "scaling policy info FORMAT POLICY",
  "scaling policy list FORMAT",
  "server members FORMAT",
  "service info FORMAT web",
  "service list FORMAT",
  "var get FORMAT a",
  "var list FORMAT",
  "volume status -type host FORMAT",
  "volume status -type host FORMAT VOLUME",
])("every field of %s", { tags: ["slow"] }, async (command) => {
  const json = await nomad(argumentsOf(command, command.startsWith("var ") ? ["-out=json"] : ["-json"]));
  const actions = actionsFor(JSON.parse(json), "$").filter((action) => !NOT_COMPARED.test(action));

  await expectSameOutput(command, actions.join("\n"));
});
