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
  description: "Makes a role: policies that tokens get together.",
  flags: {
    name: flag.text("NAME", "Needed."),
    description: flag.text("TEXT", "What it is for."),
    policy: flag.list("NAME", "Needed; repeatable."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    if (flags.name === undefined || flags.policy.length === 0) throw new UsageError("-name and -policy are needed");
    const Policies = flags.policy.map((Name) => ({ Name }));
    const fields = { Name: flags.name, Description: flags.description ?? "", Policies };
    const role = await api.call("PUT /v1/acl/role", { body: fields });
    if (!(await printFormatted(flags, role))) print(roleFacts(role));
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl role list [options]",
  description: "Lists roles.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const roles = await api.call("GET /v1/acl/roles");
    if (await printFormatted(flags, roles)) return 0;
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
  description: "Tells all of a role, by its ID.",
  flags: { "by-name": flag.switch("ROLE is its name."), ...FORMAT_FLAGS },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("ROLE is needed");
    const route = flags["by-name"] ? "GET /v1/acl/role/name/{id}" : "GET /v1/acl/role/{id}";
    const role = await api.call(route, { id: name });
    if (!(await printFormatted(flags, role))) print(roleFacts(role));
    return 0;
  },
});

export const update = apiCommand({
  usage: "acl role update [options] ROLE",
  description: "Changes a role, by its ID; what is not given stays.",
  flags: {
    name: flag.text("NAME", "Another name."),
    description: flag.text("TEXT", "What it is for."),
    policy: flag.list("NAME", "One more policy; repeatable."),
    "no-merge": flag.switch("These options are all that it has from now on."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [ID] }) {
    if (ID === undefined) throw new UsageError("ROLE is needed");
    const { name, description, policy } = flags;
    const alone = flags["no-merge"];
    if (alone && (name === undefined || policy.length === 0))
      throw new UsageError("-no-merge needs -name and -policy, too");
    if (name === undefined && description === undefined && policy.length === 0)
      throw new UsageError("-name, -description or -policy is needed");
    const before = await api.call("GET /v1/acl/role/{id}", { id: ID });
    const policies = new Set([...(alone ? [] : (before.Policies ?? []).map(({ Name }) => Name)), ...policy]);
    const body = {
      ID,
      Name: name ?? before.Name,
      Description: description ?? (alone ? "" : before.Description),
      Policies: [...policies].map((Name) => ({ Name })),
    };
    const role = await api.call("PUT /v1/acl/role/{id}", { id: ID, body });
    if (!(await printFormatted(flags, role))) print(roleFacts(role));
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl role delete [options] ROLE",
  description: "Deletes a role, by its ID.",
  flags: {},
  async run({ api, names: [id] }) {
    if (id === undefined) throw new UsageError("ROLE is needed");
    await api.call("DELETE /v1/acl/role/{id}", { id });
    print(`ACL role ${id} successfully deleted`);
    return 0;
  },
});
