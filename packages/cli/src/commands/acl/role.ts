import type { AclRole } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, tableOf } from "../../output/print.ts";

const policiesOf = ({ Policies }: AclRole): string =>
  (Policies ?? [])
    .map(({ Name }) => Name)
    .sort()
    .join(",");

function roleFacts(role: AclRole): string {
  return facts([
    ["ID", role.ID],
    ["Name", role.Name],
    ["Description", role.Description],
    ["Policies", policiesOf(role)],
    ["Create Index", role.CreateIndex],
    ["Modify Index", role.ModifyIndex],
  ]);
}

export const create = apiCommand({
  usage: "acl role create [options]",
  description: "Creates an ACL role: a named set of policies that can be assigned to tokens.",
  flags: {
    name: flag.text("NAME", "Name of the role. Required."),
    description: flag.text("TEXT", "Description of the role."),
    policy: flag.list("POLICY", "Policy to include; repeatable. At least one is required."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    if (flags.name === undefined || flags.policy.length === 0) throw new UsageError("-name and -policy are required");
    const Policies = flags.policy.map((Name) => ({ Name }));
    const fields = { Name: flags.name, Description: flags.description ?? "", Policies };
    const role = await api.call("PUT /v1/acl/role", { body: fields });
    if (!(await printFormatted(flags, role, "AclRole"))) print(roleFacts(role));
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl role list [options]",
  description: "Lists ACL roles.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const roles = await api.call("GET /v1/acl/roles");
    if (await printFormatted(flags, roles, "AclRole")) return 0;
    const listed = tableOf(roles, [
      ["ID", (it) => it.ID],
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
      ["Policies", policiesOf],
    ]);
    print(roles.length === 0 ? "No ACL roles found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "acl role info [options] ROLE",
  description: "Shows the ACL role with the ID ROLE.",
  flags: { "by-name": flag.switch("Treat ROLE as a name instead of an ID."), ...FORMAT_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("ROLE is required");
    const route = flags["by-name"] ? "GET /v1/acl/role/name/{id}" : "GET /v1/acl/role/{id}";
    const role = await api.call(route, { id: name });
    if (!(await printFormatted(flags, role, "AclRole"))) print(roleFacts(role));
    return 0;
  },
});

export const update = apiCommand({
  usage: "acl role update [options] ROLE",
  description: "Updates the ACL role with the ID ROLE. Fields that are not specified keep their values.",
  flags: {
    name: flag.text("NAME", "New name of the role."),
    description: flag.text("TEXT", "Description of the role."),
    policy: flag.list("POLICY", "Policy to add; repeatable."),
    "no-merge": flag.switch("Replace the role instead of merging the changes into it. Requires -name and -policy."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [ID] }) {
    if (ID === undefined) throw new UsageError("ROLE is required");
    const { name, description, policy } = flags;
    const alone = flags["no-merge"];
    if (alone && (name === undefined || policy.length === 0))
      throw new UsageError("-no-merge requires -name and -policy");
    if (name === undefined && description === undefined && policy.length === 0)
      throw new UsageError("-name, -description or -policy is required");
    const before = await api.call("GET /v1/acl/role/{id}", { id: ID });
    const policies = new Set([...(alone ? [] : (before.Policies ?? []).map(({ Name }) => Name)), ...policy]);
    const body = {
      ID,
      Name: name ?? before.Name,
      Description: description ?? (alone ? "" : before.Description),
      Policies: [...policies].map((Name) => ({ Name })),
    };
    const role = await api.call("PUT /v1/acl/role/{id}", { id: ID, body });
    if (!(await printFormatted(flags, role, "AclRole"))) print(roleFacts(role));
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl role delete [options] ROLE",
  description: "Deletes the ACL role with the ID ROLE.",
  flags: {},
  async run({ api, names: [id] }) {
    if (id === undefined) throw new UsageError("ROLE is required");
    await api.call("DELETE /v1/acl/role/{id}", { id });
    print(`ACL role ${id} successfully deleted`);
    return 0;
  },
});
