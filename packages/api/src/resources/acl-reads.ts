// The API's reads of ACL objects. Where a method declares `access: anybody`, which checks no permission, its handler
// itself limits callers to their own token, policies and roles.

import { denied, describeRules, parseRules } from "@steppe/access";
import { orderBy, toJson } from "@steppe/model";
import {
  type AclPolicy,
  type AclRole,
  type AclRoleResponse,
  AclToken,
  AclTokenListStub,
  type AclTokenResponse,
} from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { ACLS_DISABLED } from "../access/callers.ts";
import { anybody, management } from "../access/rules.ts";
import type { ListCall, ListResponse } from "../calls.ts";
import type { Reply } from "../http/binding.ts";
import { isTrueParam } from "../http/params.ts";
import { one, rows } from "../http/replies.ts";
import { type ObjectShape, orNull } from "../http/shape.ts";
import type { PageOptions } from "../lists/paging.ts";
import { shownAuthMethod } from "../lists/stubs.ts";
import type { RowOf } from "../messages.ts";
import type { Methods } from "../method.ts";

/** The token shown for a request that has none. */
const ANONYMOUS = AclToken.create({
  AccessorID: "anonymous",
  Name: "Anonymous Token",
  Type: "client",
  Policies: ["anonymous"],
});

/** The token shown when ACLs are off. Nomad's web UI disables most buttons unless it reads this accessor ID. */
const DISABLED = AclToken.create({ AccessorID: ACLS_DISABLED, Name: "ACLs disabled token", Type: "client" });

/** Nomad's errors for a path without an ID. */
export const MISSING = {
  Policies: "Missing Policy Name",
  Tokens: "Missing Token Accessor",
  Roles: "missing ACL role ID",
  AuthMethods: "missing ACL auth-method name",
  BindingRules: "missing ACL binding rule ID",
} as const;

export const POLICY: ObjectShape = {
  name: "AclPolicy",
  of: "AclPolicy",
  fields: { "RulesJSON?": [orNull("struct"), "The rules, parsed. Only a read of one policy returns them."] },
};

export const TOKEN_REPLY: Reply<AclTokenResponse> = one("Token", "ACL token not found", "AclToken");
const ROLE_REPLY: Reply<AclRoleResponse> = one("Role", "ACL role not found", "AclRole");

export const aclReads = {
  listPolicies: {
    kind: "list",
    summary: "List ACL policies",
    access: anybody,
    rows: "Policies",
    paging: { filter: "AclPolicy", order: orderBy("Name") },
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/policies", reply: rows("Policies", "AclPolicyListStub") },
    handle(_, call, { callers }) {
      const { access, policies } = callers.of(call.query.AuthToken);
      const where = ({ Name }: AclPolicy) =>
        (access.isManagement || policies.includes(Name)) && Name.startsWith(call.query.Prefix);
      return listKind(call, (acl) => acl.policies, { where });
    },
  },

  getPolicy: {
    kind: "read",
    summary: "Read an ACL policy",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/acl/policy/{id}",
      id: "ID",
      missingId: MISSING.Policies,
      reply: one("Policy", "ACL policy not found", POLICY, (policy) => {
        const RulesJSON = describeRules(parseRules(policy.Rules, { strict: false }));
        return JSON.stringify({ ...JSON.parse(toJson("AclPolicy", policy)), RulesJSON });
      }),
    },
    handle({ ID }, call, { callers }) {
      const { access, policies } = callers.of(call.query.AuthToken);
      if (!access.isManagement && !policies.includes(ID) && ID !== "anonymous") throw denied();
      return call.readTables(["acl"], ({ acl }) => ({ Policy: acl.policies.get(ID) }));
    },
  },

  ownPolicies: {
    kind: "read",
    summary: "List the caller's ACL policies",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/policy/self", reply: rows("Policies", "AclPolicyListStub") },
    handle(_, call, { callers }) {
      const { policies } = callers.of(call.query.AuthToken);
      return call.readTables(["acl"], ({ acl }) => ({
        Policies: policies.flatMap((it) => acl.policies.get(it) ?? []),
      }));
    },
  },

  listTokens: {
    kind: "list",
    summary: "List ACL tokens",
    access: management,
    rows: "Tokens",
    paging: { filter: "AclTokenListStub", order: orderBy("AccessorID") },
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/acl/tokens",
      params: { GlobalOnly: ["global", isTrueParam, "List only global tokens."] },
      reply: rows("Tokens", "AclTokenListStub"),
    },
    handle: ({ GlobalOnly }, call) =>
      listKind(call, (acl) => acl.tokens, {
        where: (it) => (it.Global || !GlobalOnly) && it.AccessorID.startsWith(call.query.Prefix),
        row: (it) => AclTokenListStub.fromPartial(withRoleNames(it, call.view)),
      }),
  },

  getToken: {
    kind: "read",
    summary: "Read an ACL token",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/token/{id}", id: "ID", missingId: MISSING.Tokens, reply: TOKEN_REPLY },
    handle({ ID }, call, { callers }) {
      const { access, token } = callers.of(call.query.AuthToken);
      if (!access.isManagement && token?.AccessorID !== ID) throw denied();
      return call.readTables(["acl"], (view) => {
        const stored = view.acl.tokens.get(ID);
        return { Token: stored && withRoleNames(stored, view) };
      });
    },
  },

  ownToken: {
    kind: "read",
    summary: "Read the caller's ACL token",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/token/self", reply: TOKEN_REPLY },
    handle(_, call, { callers, config }) {
      const token = config.acl.enabled ? (callers.of(call.query.AuthToken).token ?? ANONYMOUS) : DISABLED;
      return call.readTables(["acl"], (view) => ({ Token: withRoleNames(token, view) }));
    },
  },

  listRoles: {
    kind: "list",
    summary: "List ACL roles",
    access: anybody,
    rows: "Roles",
    paging: { filter: "AclRole", order: orderBy("ID") },
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/roles", reply: rows("Roles", "AclRole") },
    handle(_, call, { callers }) {
      const { access, token } = callers.of(call.query.AuthToken);
      const own = new Set(token?.Roles.map(({ ID }) => ID));
      const where = ({ ID }: AclRole) => (access.isManagement || own.has(ID)) && ID.startsWith(call.query.Prefix);
      return listKind(call, (acl) => acl.roles, { where });
    },
  },

  getRole: {
    kind: "read",
    summary: "Read an ACL role",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: [
      { route: "GET /v1/acl/role/{id}", id: "ID", missingId: MISSING.Roles, reply: ROLE_REPLY },
      {
        route: "GET /v1/acl/role/name/{id}",
        name: "acl.getRoleByName",
        missingId: "missing ACL role name",
        request: ({ id }) => ({ ID: id, ByName: true }),
        reply: ROLE_REPLY,
      },
    ],
    async handle({ ID: id, ByName }, call, { callers }) {
      const { access, token } = callers.of(call.query.AuthToken);
      const response = await call.readTables(["acl"], ({ acl }) => ({
        Role: ByName ? [...acl.roles.values()].find(({ Name }) => Name === id) : acl.roles.get(id),
      }));
      if (!access.isManagement && !token?.Roles.some(({ ID }) => ID === response.Role?.ID)) throw denied();
      return response;
    },
  },

  listAuthMethods: {
    kind: "list",
    summary: "List auth methods",
    access: anybody,
    rows: "AuthMethods",
    paging: { filter: "AclAuthMethod", order: orderBy("Name") },
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/auth-methods", reply: rows("AuthMethods", "AclAuthMethodListStub") },
    handle: (_, call) => listKind(call, (acl) => acl.authMethods),
  },

  getAuthMethod: {
    kind: "read",
    summary: "Read an auth method",
    access: management,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/acl/auth-method/{id}",
      id: "ID",
      missingId: MISSING.AuthMethods,
      reply: one("AuthMethod", "ACL auth-method not found", "AclAuthMethod"),
    },
    handle: ({ ID }, call) =>
      call.readTables(["acl"], ({ acl }) => {
        const stored = acl.authMethods.get(ID);
        return { AuthMethod: stored && shownAuthMethod(stored) };
      }),
  },

  listBindingRules: {
    kind: "list",
    summary: "List binding rules",
    access: management,
    rows: "BindingRules",
    paging: { filter: "AclBindingRule", order: orderBy("ID") },
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/binding-rules", reply: rows("BindingRules", "AclBindingRuleListStub") },
    handle: (_, call) => listKind(call, (acl) => acl.bindingRules),
  },

  getBindingRule: {
    kind: "read",
    summary: "Read a binding rule",
    access: management,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/acl/binding-rule/{id}",
      id: "ID",
      missingId: MISSING.BindingRules,
      reply: one("BindingRule", "ACL binding rule not found", "AclBindingRule"),
    },
    handle: ({ ID }, call) => call.readTables(["acl"], ({ acl }) => ({ BindingRule: acl.bindingRules.get(ID) })),
  },
} satisfies Partial<Methods<"acl">>;

/**
 * Lists one kind of ACL object. All kinds share one table of the state, but as in Nomad each kind's list has its own
 * index for blocking queries.
 */
function listKind<Response, Item extends { readonly ModifyIndex: number }>(
  call: ListCall<Response>,
  all: (acl: StateView["acl"]) => ReadonlyMap<string, Item>,
  options?: PageOptions<Item, RowOf<Response>>,
): Promise<ListResponse<Response>> {
  return call.list({ kind: "table", id: "acl" }, ({ acl, indexes }, page) => {
    const items = [...all(acl).values()];
    const index = items.reduce((latest, it) => Math.max(latest, it.ModifyIndex), indexes.deletedAt("acl"));
    return { changedAt: index, index, value: page(items, options) };
  });
}

export function withRoleNames(token: AclToken, { acl }: StateView): AclToken {
  const Roles = token.Roles.flatMap(({ ID }) => {
    const role = acl.roles.get(ID);
    return role === undefined ? [] : [{ ID, Name: role.Name }];
  });
  return { ...token, Roles };
}
