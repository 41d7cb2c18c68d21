// `-t` of Steppe's command and of Nomad's, against the same agent: the outputs must be equal to the byte.
import { test } from "vitest";
import { expectSameOutput, useFilledAgent } from "./output-templates.ts";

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
