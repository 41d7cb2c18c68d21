import type { AclToken } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";
import { readInput } from "../../read-input.ts";

/** The output includes the token's secret. */
export function printToken(token: AclToken): void {
  const isManagement = token.Type === "management";
  const about = facts([
    ["Accessor ID", token.AccessorID],
    ["Secret ID", token.SecretID],
    ["Name", token.Name],
    ["Type", token.Type],
    ["Global", token.Global],
    ["Create Time", formatTime(token.CreateTime)],
    ["Expiry Time", token.ExpirationTime === null ? "" : formatTime(token.ExpirationTime)],
    ["Create Index", token.CreateIndex],
    ["Modify Index", token.ModifyIndex],
    ["Policies", isManagement ? "n/a" : (token.Policies ?? []).join(",")],
    ...(isManagement ? ([["Roles", "n/a"]] as const) : []),
  ]);
  print(about);
  if (isManagement) return;
  const roles = tableOf(token.Roles ?? [], [
    ["ID", (it) => it.ID],
    ["Name", (it) => it.Name],
  ]);
  printSection("Roles", token.Roles?.length ? roles : "<none>");
}

function roleLinks(flags: { readonly [flag in "role-id" | "role-name"]: readonly string[] }): object[] {
  return [...flags["role-id"].map((ID) => ({ ID })), ...flags["role-name"].map((Name) => ({ Name }))];
}

export const bootstrap = apiCommand({
  usage: "acl bootstrap [options] [FILE|-]",
  description: `Bootstraps the ACL system by creating the first management token. This works only once. The token's
  secret ID is read from FILE if given, and generated otherwise.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [file] }) {
    const secret = file === undefined ? "" : await readInput(file);
    const token = await api.call("PUT /v1/acl/bootstrap", { body: { BootstrapSecret: secret.trim() } });
    if (!(await printFormatted(flags, token, "AclToken"))) printToken(token);
    return 0;
  },
});

export const create = apiCommand({
  usage: "acl token create [options]",
  description: "Creates an ACL token and prints it, including its secret ID.",
  flags: {
    name: flag.text("TEXT", "Human-readable name of the token."),
    type: flag.text("TYPE", "Token type: client or management. Default: client."),
    policy: flag.list("POLICY", "Policy to assign to a client token; repeatable."),
    "role-id": flag.list("ROLE", "ID of a role to assign; repeatable."),
    "role-name": flag.list("NAME", "Like -role-id, but by the role's name."),
    ttl: flag.text("DURATION", "Lifetime of the token, such as 8h. Default: it never expires."),
    global: flag.switch("Create a global token, which is valid in all regions."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const body = {
      Name: flags.name ?? "",
      Type: (flags.type ?? "client") as AclToken["Type"],
      Policies: flags.policy,
      Roles: roleLinks(flags),
      ExpirationTTL: flags.ttl,
      Global: flags.global,
    };
    const token = await api.call("PUT /v1/acl/token", { body });
    if (!(await printFormatted(flags, token, "AclToken"))) printToken(token);
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl token list [options]",
  description: "Lists ACL tokens, without their secret IDs.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const tokens = await api.call("GET /v1/acl/tokens");
    if (await printFormatted(flags, tokens, "AclTokenListStub")) return 0;
    const listed = tableOf(tokens, [
      ["Name", (it) => it.Name],
      ["Type", (it) => it.Type],
      ["Global", (it) => it.Global],
      ["Accessor ID", (it) => it.AccessorID],
      ["Expired", ({ ExpirationTime: end }) => end !== null && Date.parse(end) < Date.now()],
    ]);
    print(tokens.length === 0 ? "No tokens found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "acl token info [options] ACCESSOR",
  description: "Shows the ACL token with the accessor ID ACCESSOR.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [accessor] }) {
    if (accessor === undefined) throw new UsageError("ACCESSOR is required");
    const token = await api.call("GET /v1/acl/token/{id}", { id: accessor });
    if (!(await printFormatted(flags, token, "AclToken"))) printToken(token);
    return 0;
  },
});

export const self = apiCommand({
  usage: "acl token self [options]",
  description: "Shows the current ACL token.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    if (api.connection.token === "") throw new Error("no ACL token is set; use -token or NOMAD_TOKEN");
    const token = await api.call("GET /v1/acl/token/self");
    if (!(await printFormatted(flags, token, "AclToken"))) printToken(token);
    return 0;
  },
});

export const update = apiCommand({
  usage: "acl token update [options] ACCESSOR",
  description: `Updates the ACL token with the accessor ID ACCESSOR. Fields that are not specified keep their values.`,
  flags: {
    name: flag.text("TEXT", "Human-readable name of the token."),
    type: flag.text("TYPE", "Token type: client or management."),
    policy: flag.list("POLICY", "Policy to assign, replacing the current policies; repeatable."),
    "role-id": flag.list("ROLE", "ID of a role to assign, replacing the current roles; repeatable."),
    "role-name": flag.list("NAME", "Like -role-id, but by the role's name."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [accessor] }) {
    if (accessor === undefined) throw new UsageError("ACCESSOR is required");
    const before = await api.call("GET /v1/acl/token/{id}", { id: accessor });
    const roles = roleLinks(flags);
    const body = {
      ...before,
      Name: flags.name ?? before.Name,
      Type: (flags.type ?? before.Type) as AclToken["Type"],
      Policies: flags.policy.length > 0 ? flags.policy : before.Policies,
      Roles: roles.length > 0 ? roles : before.Roles,
    };
    const token = await api.call("PUT /v1/acl/token/{id}", { id: accessor, body });
    if (!(await printFormatted(flags, token, "AclToken"))) printToken(token);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl token delete [options] ACCESSOR",
  description: "Deletes the ACL token with the accessor ID ACCESSOR. Requests that use it are then rejected.",
  flags: {},
  async run({ api, names: [accessor] }) {
    if (accessor === undefined) throw new UsageError("ACCESSOR is required");
    await api.call("DELETE /v1/acl/token/{id}", { id: accessor });
    print(`Token ${accessor} successfully deleted`);
    return 0;
  },
});
