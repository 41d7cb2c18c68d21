// `-t` of Steppe's command and of Nomad's, against the same agent: the outputs must be equal to the byte.
import { test } from "vitest";
import type { Json } from "../support/api.ts";
import { argumentsOf, expectSameOutput, nomad, useFilledAgent } from "./output-templates.ts";

useFilledAgent();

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
])("every field of %s prints as with Nomad's CLI", async (command) => {
  const json = await nomad(argumentsOf(command, command.startsWith("var ") ? ["-out=json"] : ["-json"]));
  const actions = actionsFor(JSON.parse(json), "$").filter((action) => !NOT_COMPARED.test(action));

  await expectSameOutput(command, actions.join("\n"));
});
