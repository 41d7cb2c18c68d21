import type { Json } from "../../support/api.ts";
import { jobFile, QUICK_UPDATE } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

const GRAMMAR = [
  'ParentID == "" and ParameterizedJob is not nil',
  "Periodic is not nil",
  "Periodic is nil",
  "not (Periodic is nil) or (ParameterizedJob  is  not  nil)",
  "Periodic is not nil and Periodic.Enabled == true",
  "Periodic.Enabled == true",
  "Periodic is empty",
  "Meta is nil",
  "Meta is not empty",
  "Meta.absent is nil",
  "Meta.owner is not nil",
  "Constraints is nil",
  "Datacenters is not nil",
  "Payload is nil",
  "Multiregion is nil",
  "Update is nil",
  "Update.MaxParallel == 0",
  "VersionTag is nil",
  "ID is nil",
  "Priority is nil",
  "Priority is empty",
  "Priority matches `5`",
  "5 in Priority",
  "Priority == high",
  'Priority == "062"',
  'Priority == "5_0"',
  'Priority != "-0x32"',
  'Priority == "09"',
  "Priority > 1",
  "Stop == false",
  'Meta.owner == "Zo\\xc3\\xab"',
  'Meta["owner"] == "Zo\\303\\253"',
  '"/Meta/owner" == "Zo\\u00eb"',
  'Meta.path == "/srv"',
  "Meta.path == `/srv`",
  "owner in Meta",
  '"*" not in Datacenters',
  'Name matches "(?i)^CRON"',
  "Name not matches `^[[:alpha:]]{4}$`",
  "Name contains ro or Name == idle and Type == batch",
  "TaskGroups.0.Count == 0",
  "any TaskGroups as g { g.Migrate is nil }",
  "all TaskGroups as i, g { i == 0 and (any g.Tasks as t { t.Config.command contains sh }) }",
  "any Meta as k, _ { k == owner }",
  "Unknown == 1",
  "Periodic is",
  "Periodic is nil or",
];

/** Filters on other lists, including the kinds that Nomad's web UI sends. */
const LISTS: readonly (readonly [list: string, filter: string])[] = [
  ["jobs/statuses", 'NodePool == "default" and Status == running and ParentID == ""'],
  ["evaluations", 'NodeID is empty and TriggeredBy contains "job-register"'],
  ["evaluations", 'FailedTGAllocs is nil and TriggeredBy == "job-register"'],
  ["allocations", "DeploymentStatus is not nil and RescheduleTracker is nil"],
  ["allocations", "Job.Periodic is nil and TaskStates.main.State == running"],
  ["allocations", "PreemptedAllocations is nil and AllocatedResources is not nil"],
  ["deployments", "TaskGroups.g is not nil"],
  ["nodes", "DrainStrategy is nil and LastDrain is nil"],
  ["nodes", 'Attributes["driver.raw_exec"] == 1 and Drivers.raw_exec.Healthy == true'],
  ["node/pools", "SchedulerConfiguration is nil"],
  ["node/pool/default/jobs", "Periodic is nil"],
  ["service/web", "Tags is not nil and blue in Tags"],
  ["vars", "Items.a == b"],
  ["vars", "Path == settings"],
  ["vars", "VariableMetadata.Path == settings"],
  ["vars", "VariableMetadata.Lock is nil"],
];

/** Fields that a list shows, and that Nomad's filter cannot see. */
const SHOWN: readonly (readonly [list: string, filter: string])[] = [
  ["nodes", 'Address == "127.0.0.1" and Version != "" and Name == "east-client-1"'],
  ["node/pool/default/nodes", 'Address != "127.0.0.1"'],
  ["allocations", "JobType == service and JobVersion == 0"],
  ["jobs", "Periodic == false and ParameterizedJob != true and JobSummary.Summary.g.Running == 1"],
  ["jobs/statuses", "GroupCountSum == 1 and LatestDeployment.Status == successful"],
];

/** The items that pass, or the refusal. The wording of a syntax error is the parser's own, and is cut off. */
async function filtered(s: Session, list: string, filter: string): Promise<string> {
  const { status, body, text } = await s.request("GET", `/v1/${list}?filter=${encodeURIComponent(filter)}`);
  if (status !== 200) return `${status} ${text.replace(/(filter expression).*/s, "$1")}`;
  return body
    .map((it: Json) => it.Name ?? it.Path ?? it.JobID)
    .sort()
    .join(" ");
}

export const scenarios: Scenarios = {
  async "filter-grammar"(s) {
    await s.register(jobFile({ id: "idle", job: 'meta {\nowner = "Zoë"\npath = "/srv"\n}', group: "count = 0" }));
    await s.register(jobFile({ id: "cron", type: "batch", job: 'periodic { crons = ["0 0 1 1 * 2099"] }' }));
    await s.register(jobFile({ id: "on-demand", type: "batch", job: "parameterized {}" }));
    for (const filter of GRAMMAR) s.observe(filter, await filtered(s, "jobs", filter));
  },

  async "filter-lists"(s) {
    const group = 'service {\nname = "web"\nprovider = "nomad"\ntags = ["blue"]\n}';
    await s.register(jobFile({ job: QUICK_UPDATE, group }));
    await s.api("PUT", "/v1/var/settings", { Items: { a: "b" } });
    await s.until("/v1/job/app/deployment", (it) => it?.Status === "successful");
    for (const [list, filter] of LISTS) s.observe(`${list}: ${filter}`, await filtered(s, list, filter));
    for (const [list, filter] of SHOWN)
      s.observe(`shown by ${list.replaceAll("/", " ")}`, await filtered(s, list, filter));
  },
};
