import type { AclPolicyListStub } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../../output/print.ts";
import { readHclInput } from "../../read-input.ts";

export const apply = apiCommand({
  usage: "acl policy apply [options] POLICY FILE|-",
  description: "Creates or updates the ACL policy named POLICY, with the rules in FILE.",
  flags: {
    description: flag.text("TEXT", "Description of the policy."),
    job: flag.text("JOB", "Attach the policy to the workload identities of this job in -namespace."),
    group: flag.text("GROUP", "With -job, attach the policy only to this task group."),
    task: flag.text("TASK", "With -group, attach the policy only to this task."),
  },
  async run({ api, flags, names: [Name, file] }) {
    if (Name === undefined || file === undefined) throw new UsageError("POLICY and FILE are required");
    const { job: JobID, group: Group = "", task: Task = "" } = flags;
    if ((Group !== "" && JobID === undefined) || (Task !== "" && Group === ""))
      throw new UsageError("-task requires -group, and -group requires -job");
    const JobACL = JobID ? { Namespace: api.connection.namespace || "default", JobID, Group, Task } : undefined;
    const body = { Name, Description: flags.description ?? "", JobACL, Rules: await readHclInput(file) };
    await api.call("PUT /v1/acl/policy/{id}", { id: Name, body });
    print(`Successfully wrote "${Name}" ACL policy!`);
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl policy list [options]",
  description: "Lists ACL policies. A management token sees all policies; other tokens see only their own.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const policies = await api.call("GET /v1/acl/policies");
    if (await printFormatted(flags, policies, "AclPolicyListStub")) return 0;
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
  description: "Shows an ACL policy and its rules.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("POLICY is required");
    const policy = await api.call("GET /v1/acl/policy/{id}", { id: name });
    if (await printFormatted(flags, policy, "AclPolicy")) return 0;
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
  description: "Lists the ACL policies of the current token or workload identity.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const { Type } = await api.call("GET /v1/acl/token/self");
    if (Type === "management") {
      print("This is a management token. No individual policies are assigned.");
      return 0;
    }
    const policies = await api.call("GET /v1/acl/policy/self");
    if (await printFormatted(flags, policies, "AclPolicyListStub")) return 0;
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
  description: "Deletes an ACL policy. Tokens that have the policy lose its permissions.",
  flags: {},
  async run({ api, names: [name] }) {
    if (name === undefined) throw new UsageError("POLICY is required");
    await api.call("DELETE /v1/acl/policy/{id}", { id: name });
    print(`Successfully deleted ${name} policy!`);
    return 0;
  },
});
