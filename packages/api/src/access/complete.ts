// Validates submitted ACL objects and fills in their defaults. Errors have Nomad's wording and order.
import { createHash } from "node:crypto";
import { parseRules } from "@steppe/access";
import { compileFilter, formatDuration, multiError, parseDuration, quote, SteppeError } from "@steppe/model";
import type {
  AclAuthMethod,
  AclBindingRule,
  AclObjects,
  AclPolicy,
  AclRole,
  AclRoleLink,
  AclToken,
} from "@steppe/proto";
import type { StateView } from "@steppe/state";

export interface TokenLifetimes {
  readonly tokenMinTtlMs: number;
  readonly tokenMaxTtlMs: number;
}

export interface CompleteDeps {
  readonly acl: StateView["acl"];
  readonly lifetimes: TokenLifetimes;
  /** Unix nanoseconds. */
  readonly now: number;
  id(): string;
}

const VALID_NAME = /^[a-zA-Z0-9-]{1,128}$/;
export const VALID_ID: RegExp = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const TEXT_MAX = 256;

export function completeObjects(put: AclObjects, deps: CompleteDeps): AclObjects {
  return {
    Policies: put.Policies.map((it, i) => completePolicy(it, i)),
    Tokens: completeTokens(put.Tokens, deps),
    Roles: put.Roles.map((it, i) => completeRole(it, i, deps)),
    AuthMethods: put.AuthMethods.map((it, i) => completeMethod(it, i, deps)),
    BindingRules: put.BindingRules.map((it, i) => completeBinding(it, i, deps)),
    OneTimeTokens: [],
    Revisions: [],
  };
}

function completePolicy(policy: AclPolicy, index: number): AclPolicy {
  const reasons = [...nameReasons(policy.Name), ...descriptionReasons(policy.Description)];
  try {
    parseRules(policy.Rules, { strict: true });
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    reasons.push(`failed to parse rules: ${error.message}`);
  }
  if (policy.JobACL !== undefined) reasons.push(...jobReasons(policy.JobACL));
  refuse("policy", index, reasons);
  return { ...policy, Hash: hashOf(policy.Name, policy.Description, policy.Rules, policy.JobACL) };
}

function jobReasons({ Namespace, JobID, Group, Task }: NonNullable<AclPolicy["JobACL"]>): string[] {
  if (JobID !== "" && Namespace === "") return ["namespace must be set to set job ID"];
  if (Group !== "" && JobID === "") return ["job ID must be set to set group"];
  return Task !== "" && Group === "" ? ["group must be set to set task"] : [];
}

function completeTokens(tokens: readonly AclToken[], deps: CompleteDeps): AclToken[] {
  if (new Set(tokens.map(({ Global }) => Global)).size > 1) {
    throw new SteppeError("invalid", "cannot upsert mixed global and non-global tokens");
  }
  return tokens.map((it, i) => completeToken(it, i, deps));
}

function completeToken(given: AclToken, index: number, deps: CompleteDeps): AclToken {
  const before = given.AccessorID === "" ? undefined : deps.acl.tokens.get(given.AccessorID);
  const isOwn = VALID_ID.test(given.AccessorID) && VALID_ID.test(given.SecretID) && given.Type !== "management";
  if (given.AccessorID !== "" && before === undefined && !isOwn) {
    throw new SteppeError("invalid", `cannot find token ${given.AccessorID}`);
  }
  const ttl = given.ExpirationTTL === "" ? 0 : (parseDuration(given.ExpirationTTL) ?? Number.NaN);
  const CreateTime = before?.CreateTime ?? deps.now;
  const expires = given.ExpirationTime ?? (ttl > 0 ? CreateTime + ttl : undefined);
  const reasons = [
    ...(given.Name.length > TEXT_MAX ? ["token name too long"] : []),
    ...typeReasons(given),
    ...(before === undefined
      ? expiryReasons(ttl, expires, CreateTime, deps.lifetimes)
      : changeReasons(given, before, ttl)),
  ];
  refuse("token", index, reasons);
  return {
    ...given,
    AccessorID: given.AccessorID || deps.id(),
    SecretID: before?.SecretID ?? (given.SecretID || deps.id()),
    Roles: rolesOf(given.Roles, deps),
    CreateTime,
    ExpirationTime: before === undefined ? expires : before.ExpirationTime,
    ExpirationTTL: before?.ExpirationTTL ?? (ttl > 0 ? formatDuration(ttl) : ""),
    Hash: hashOf(given.Name, given.Type, given.Policies, given.Roles, given.Global),
  };
}

function typeReasons({ Type, Policies, Roles }: AclToken): string[] {
  const grants = Policies.length + Roles.length;
  if (Type === "client") return grants === 0 ? ["client token missing policies or roles"] : [];
  if (Type !== "management") return ["token type must be client or management"];
  return grants === 0 ? [] : ["management token cannot be associated with policies or roles"];
}

function expiryReasons(
  ttl: number,
  expires: number | undefined,
  created: number,
  { tokenMinTtlMs, tokenMaxTtlMs }: TokenLifetimes,
): string[] {
  if (Number.isNaN(ttl)) return ["invalid expiration TTL"];
  if (ttl < 0) return [`token expiration TTL '${formatDuration(ttl)}' should not be negative`];
  if (expires === undefined) return [];
  const left = expires - created;
  const [least, most] = [tokenMinTtlMs * 1e6, tokenMaxTtlMs * 1e6];
  if (left < 0) return ["expiration time cannot be before create time"];
  const limitError = (word: string, limit: number) =>
    `expiration time cannot be ${word} than ${formatDuration(limit)} in the future (was ${formatDuration(left)})`;
  if (left > most) return [limitError("more", most)];
  return left < least ? [limitError("less", least)] : [];
}

function changeReasons(given: AclToken, before: AclToken, ttl: number): string[] {
  const reasons: string[] = [];
  if (given.Global !== before.Global) reasons.push("cannot toggle global mode");
  if (ttl !== 0 && formatDuration(ttl) !== before.ExpirationTTL) reasons.push("cannot update expiration TTL");
  if (given.ExpirationTime !== undefined && given.ExpirationTime !== before.ExpirationTime) {
    reasons.push("cannot update expiration time");
  }
  return reasons;
}

/** Resolves role links to IDs and drops the names, so that a role can be renamed. */
function rolesOf(links: readonly AclRoleLink[], { acl }: CompleteDeps): AclRoleLink[] {
  const ids = links.map(({ ID, Name }) => {
    const role = ID === "" ? [...acl.roles.values()].find((it) => it.Name === Name) : acl.roles.get(ID);
    if (role === undefined) throw new SteppeError("invalid", `cannot find role ${ID || Name}`);
    return role.ID;
  });
  return [...new Set(ids)].map((ID) => ({ ID, Name: "" }));
}

function completeRole(role: AclRole, index: number, { acl, id }: CompleteDeps): AclRole {
  const reasons = [...nameReasons(role.Name), ...descriptionReasons(role.Description)];
  if (role.Policies.length === 0) reasons.push("at least one policy should be specified");
  refuse("role", index, reasons);
  if (role.ID !== "" && !acl.roles.has(role.ID)) throw new SteppeError("invalid", `cannot find role ${role.ID}`);
  const Policies = [...new Set(role.Policies.map(({ Name }) => Name))].map((Name) => ({ Name }));
  return { ...role, ID: role.ID || id(), Policies, Hash: hashOf(role.Name, role.Description, Policies) };
}

function completeMethod(given: AclAuthMethod, index: number, { acl, now }: CompleteDeps): AclAuthMethod {
  const before = acl.authMethods.get(given.Name);
  // In an update, omitted fields keep their stored values.
  const method = before === undefined ? given : merged(given, before);
  const reasons = nameReasons(method.Name);
  if (!["local", "global"].includes(method.TokenLocality)) {
    reasons.push(`invalid token locality '${method.TokenLocality}'`);
  }
  if (!["OIDC", "JWT"].includes(method.Type)) reasons.push(`invalid token type '${method.Type}'`);
  const ttl = parseDuration(method.MaxTokenTTL || "0s");
  if (ttl === undefined || ttl <= 0) reasons.push("invalid MaxTokenTTL value: it must be positive");
  refuse("auth method", index, reasons);
  // biome-ignore lint/suspicious/noTemplateCurlyInString: filled in at each login
  const TokenNameFormat = method.TokenNameFormat || "${auth_method_type}-${auth_method_name}";
  const whole = { ...method, TokenNameFormat, MaxTokenTTL: formatDuration(ttl ?? 0) };
  const { Hash: _hash, CreateIndex: _created, ModifyIndex: _modified, ...content } = whole;
  return { ...whole, CreateTime: before?.CreateTime ?? now, ModifyTime: now, Hash: hashOf(content) };
}

function merged(given: AclAuthMethod, before: AclAuthMethod): AclAuthMethod {
  return {
    ...given,
    Type: given.Type || before.Type,
    TokenLocality: given.TokenLocality || before.TokenLocality,
    TokenNameFormat: given.TokenNameFormat || before.TokenNameFormat,
    MaxTokenTTL: given.MaxTokenTTL || before.MaxTokenTTL,
    Config: given.Config ?? before.Config,
  };
}

const BIND_TYPES = ["role", "policy", "management"];

function completeBinding(given: AclBindingRule, index: number, { acl, id, now }: CompleteDeps): AclBindingRule {
  const before = acl.bindingRules.get(given.ID);
  if (given.ID !== "" && before === undefined) {
    throw new SteppeError("invalid", `cannot find binding rule ${given.ID}`);
  }
  if (before !== undefined && given.AuthMethod !== "" && given.AuthMethod !== before.AuthMethod) {
    throw new SteppeError("invalid", "cannot update auth method for binding rule, create a new rule instead");
  }
  const rule = {
    ...given,
    AuthMethod: given.AuthMethod || (before?.AuthMethod ?? ""),
    BindType: given.BindType || (before?.BindType ?? ""),
    BindName: given.BindName || (before?.BindName ?? ""),
  };
  const reasons = rule.AuthMethod === "" ? ["auth method is missing"] : [];
  reasons.push(...descriptionReasons(rule.Description));
  if (rule.BindType === "") reasons.push("bind type is missing");
  else if (!BIND_TYPES.includes(rule.BindType)) reasons.push(`unsupported bind type: ${quote(rule.BindType)}`);
  else if (rule.BindType === "management" && rule.BindName !== "") reasons.push("bind name should be empty");
  else if (rule.BindType !== "management" && rule.BindName === "") reasons.push("bind name is missing");
  reasons.push(...selectorReasons(rule.Selector));
  refuse("binding rule", index, reasons);
  const ID = given.ID || id();
  const { Description, AuthMethod, Selector, BindType, BindName } = rule;
  const Hash = hashOf(ID, Description, AuthMethod, Selector, BindType, BindName);
  return { ...rule, ID, CreateTime: before?.CreateTime ?? now, ModifyTime: now, Hash };
}

/** The message that binding rule selectors are evaluated against: the claims of the identity that logs in. */
export const CLAIMS = { message: "AclClaims" } as const;

function selectorReasons(selector: string): string[] {
  if (selector === "") return [];
  try {
    compileFilter(selector, CLAIMS);
    return [];
  } catch (error) {
    if (error instanceof SteppeError) return [`selector is invalid: ${error.message}`];
    throw error;
  }
}

function nameReasons(name: string): string[] {
  return VALID_NAME.test(name) ? [] : [`invalid name '${name}'`];
}

function descriptionReasons(description: string): string[] {
  return description.length > TEXT_MAX ? [`description longer than ${TEXT_MAX}`] : [];
}

function refuse(what: string, index: number, reasons: readonly string[]): void {
  if (reasons.length > 0) throw new SteppeError("invalid", `${what} ${index} invalid: ${multiError(reasons)}`);
}

/** A content hash, which is equal for equal objects in every region. */
function hashOf(...parts: readonly unknown[]): Uint8Array {
  return createHash("sha256").update(JSON.stringify(parts)).digest();
}
