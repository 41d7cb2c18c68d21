import type { AclPolicyListStub } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../../output/print.ts";
import { readInput } from "../../read-input.ts";

export const apply = apiCommand({
  usage: "acl policy apply [options] NAME FILE|-",
  description: "Writes a policy: what tokens that have it may do.",
  flags: {
    description: flag.text("TEXT", "What it is for."),
    job: flag.text("JOB", "Who has it without a token: tasks of that job in -namespace."),
    group: flag.text("GROUP", "With -job: only tasks of that group."),
    task: flag.text("TASK", "With -group: only that task."),
  },
  async run({ api, flags, names: [Name, file] }) {
    if (Name === undefined || file === undefined) throw new UsageError("NAME and FILE are needed");
    const { job: JobID, group: Group = "", task: Task = "" } = flags;
    if ((Group !== "" && JobID === undefined) || (Task !== "" && Group === ""))
      throw new UsageError("-task needs -group, and -group needs -job");
    const JobACL = JobID && { Namespace: api.connection.namespace || "default", JobID, Group, Task };
    const body = { Name, Description: flags.description ?? "", JobACL, Rules: await readInput(file) };
    await api.call("PUT /v1/acl/policy/{id}", { id: Name, body });
    print(`Successfully wrote "${Name}" ACL policy!`);
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl policy list [options]",
  description: "Lists policies: all to a management token, to others their own.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const policies = await api.call("GET /v1/acl/policies");
    if (await printFormatted(flags, policies)) return 0;
    const listed = tableOf(policies, [
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
    ]);
    print(policies.length === 0 ? "No policies found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "acl policy info [options] POLICY",
  description: "Tells all of a policy, with its rules.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("POLICY is needed");
    const policy = await api.call("GET /v1/acl/policy/{id}", { id: name });
    if (await printFormatted(flags, policy)) return 0;
    const about = facts([
      ["Name", policy.Name],
      ["Description", policy.Description],
      ["CreateIndex", policy.CreateIndex],
      ["ModifyIndex", policy.ModifyIndex],
    ]);
    print(about);
    const { JobACL } = policy;
    if (JobACL) {
      const workload = facts([
        ["Namespace", JobACL.Namespace],
        ["JobID", JobACL.JobID],
        ["Group", JobACL.Group],
        ["Task", JobACL.Task],
      ]);
      printSection("Associated Workload", workload);
    }
    printSection("Rules", `\n${policy.Rules.trimEnd()}`);
    return 0;
  },
});

export const self = apiCommand({
  usage: "acl policy self [options]",
  description: "Lists the policies of the token that is used, or of the task that asks by its identity.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const { Type } = await api.call("GET /v1/acl/token/self");
    if (Type === "management") {
      print("This is a management token. No individual policies are assigned.");
      return 0;
    }
    const policies = await api.call("GET /v1/acl/policy/self");
    if (await printFormatted(flags, policies)) return 0;
    const workload = (of: "JobID" | "Group" | "Task") => (it: AclPolicyListStub) =>
      it.JobACL ? it.JobACL[of] || "<not specified>" : "<unavailable>";
    const listed = tableOf(policies, [
      ["Name", (it) => it.Name],
      ["Job ID", workload("JobID")],
      ["Group Name", workload("Group")],
      ["Task Name", workload("Task")],
    ]);
    print(policies.length === 0 ? "No policies found." : listed);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl policy delete [options] POLICY",
  description: "Deletes a policy: tokens that have it may no longer do what it allows.",
  flags: {},
  async run({ api, names: [name] }) {
    if (name === undefined) throw new UsageError("POLICY is needed");
    await api.call("DELETE /v1/acl/policy/{id}", { id: name });
    print(`Successfully deleted ${name} policy!`);
    return 0;
  },
});
