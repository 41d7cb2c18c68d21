import type { AclBindingRule, AclBindingRuleInput } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, tableOf } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";

const FLAGS = {
  description: flag.text("TEXT", "Description of the binding rule."),
  selector: flag.text(
    "EXPRESSION",
    `Identities that the rule applies to, such as '"dev" in list.groups'. An empty selector matches all.`,
  ),
  "bind-type": flag.text("TYPE", "What the rule grants: role, policy or management."),
  "bind-name": flag.text("NAME", `Name of the role or policy; \${value.x} inserts the mapped claim x.`),
  ...FORMAT_FLAGS,
};

function printRule(rule: AclBindingRule): void {
  print(
    facts([
      ["ID", rule.ID],
      ["Description", rule.Description],
      ["Auth Method", rule.AuthMethod],
      ["Selector", JSON.stringify(rule.Selector)],
      ["Bind Type", rule.BindType],
      ["Bind Name", rule.BindName],
      ["Create Time", formatTime(rule.CreateTime)],
      ["Modify Time", formatTime(rule.ModifyTime)],
      ["Create Index", rule.CreateIndex],
      ["Modify Index", rule.ModifyIndex],
    ]),
  );
}

const fieldsOf = (flags: Flags<typeof FLAGS>) => ({
  Description: flags.description,
  Selector: flags.selector,
  BindType: flags["bind-type"] as AclBindingRuleInput["BindType"],
  BindName: flags["bind-name"],
});

export const create = apiCommand({
  usage: "acl binding-rule create [options]",
  description: `Creates a binding rule, which grants a role, a policy or management rights to identities that log in
  with an auth method.`,
  flags: { "auth-method": flag.text("NAME", "Auth method that the rule belongs to. Required."), ...FLAGS },
  async run({ api, flags }) {
    const AuthMethod = flags["auth-method"];
    if (AuthMethod === undefined) throw new UsageError("-auth-method is required");
    const rule = await api.call("PUT /v1/acl/binding-rule", { body: { AuthMethod, ...fieldsOf(flags) } });
    if (!(await printFormatted(flags, rule, "AclBindingRule"))) printRule(rule);
    return 0;
  },
});

export const update = apiCommand({
  usage: "acl binding-rule update [options] RULE",
  description: "Updates the binding rule with the ID RULE. Fields that are not specified keep their values.",
  flags: FLAGS,
  async run({ api, flags, names: [ID] }) {
    if (ID === undefined) throw new UsageError("RULE is required");
    const { Description, Selector } = await api.call("GET /v1/acl/binding-rule/{id}", { id: ID });
    const given = Object.entries(fieldsOf(flags)).filter(([, value]) => value !== undefined);
    const body = { ID, Description, Selector, ...Object.fromEntries(given) };
    const rule = await api.call("PUT /v1/acl/binding-rule/{id}", { id: ID, body });
    if (!(await printFormatted(flags, rule, "AclBindingRule"))) printRule(rule);
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl binding-rule list [options]",
  description: "Lists binding rules.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const rules = await api.call("GET /v1/acl/binding-rules");
    if (await printFormatted(flags, rules, "AclBindingRuleListStub")) return 0;
    const listed = tableOf(rules, [
      ["ID", (it) => it.ID],
      ["Description", (it) => it.Description],
      ["Auth Method", (it) => it.AuthMethod],
    ]);
    print(rules.length === 0 ? "No ACL binding rules found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "acl binding-rule info [options] RULE",
  description: "Shows the binding rule with the ID RULE.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [id] }) {
    if (id === undefined) throw new UsageError("RULE is required");
    const rule = await api.call("GET /v1/acl/binding-rule/{id}", { id });
    if (!(await printFormatted(flags, rule, "AclBindingRule"))) printRule(rule);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl binding-rule delete [options] RULE",
  description: "Deletes the binding rule with the ID RULE.",
  flags: {},
  async run({ api, names: [id] }) {
    if (id === undefined) throw new UsageError("RULE is required");
    await api.call("DELETE /v1/acl/binding-rule/{id}", { id });
    print(`ACL binding rule ${id} successfully deleted`);
    return 0;
  },
});
