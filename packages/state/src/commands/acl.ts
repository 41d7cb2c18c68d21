import { quote } from "@steppe/model";
import { AclNames, AclObjects, type ChangeAcl, type Outcome } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";

/** Writes and deletes ACL objects atomically. */
export function changeAcl(state: State, step: Step, command: ChangeAcl): Outcome {
  const { Put = AclObjects.create(), Remove = AclNames.create(), Bootstrap, ResetIndex, Copied } = command;
  const { acl } = state;
  if (Bootstrap && acl.bootstrapIndex !== 0 && ResetIndex !== acl.bootstrapIndex) {
    return refuse(step, "invalid", `ACL bootstrap already done (reset index: ${acl.bootstrapIndex})`);
  }
  const isCollection = Copied && logSupports(state.logVersion, "oneTimeTokenGc");
  if (
    !isCollection &&
    Remove.OneTimeTokens.some((secret) => (acl.oneTimeTokens.get(secret)?.ExpiresAt ?? 0) <= step.time)
  ) {
    return refuse(step, "permission-denied", "Permission denied");
  }
  const reason = Copied ? undefined : (missing(state, Remove) ?? conflict(state, Put));
  if (reason !== undefined) return refuse(step, "invalid", reason);
  if (Bootstrap) acl.bootstrapIndex = step.index;
  const removesAny = Object.values(Remove).some((names: string[]) => names.length > 0);
  const removed = acl.remove(Remove);
  const AclWritten = stamped(state, step, Put);
  acl.put(AclWritten);
  step.changes.acl.push({ objects: removed, isRemoved: true }, { objects: AclWritten, isRemoved: false });
  if (removesAny) state.indexes.delete("acl", step.index);
  for (const name of namesIn(state, Put, Remove)) state.touch(step, "acl", name);
  return done(step, { AclWritten });
}

function namesIn({ logVersion }: State, put: AclObjects, remove: AclNames): string[] {
  const digested = (secret: string) => (logSupports(logVersion, "maskedSecrets") ? "" : secret);
  return [
    ...put.Policies.map((it) => `policy ${it.Name} ${it.Rules}`),
    ...put.Tokens.map((it) => `token ${it.AccessorID} ${digested(it.SecretID)}`),
    ...put.Roles.map((it) => `role ${it.ID}`),
    ...put.AuthMethods.map((it) => `method ${it.Name}`),
    ...put.BindingRules.map((it) => `rule ${it.ID}`),
    ...put.OneTimeTokens.map((it) => `one-time ${digested(it.OneTimeSecretID)}`),
    ...put.Revisions.map((it) => `revision ${it.ID} ${it.Number}`),
    ...Object.values({ ...remove, OneTimeTokens: remove.OneTimeTokens.map(digested) }).flat(),
  ];
}

function stamped({ acl }: State, { index }: Step, put: AclObjects): AclObjects {
  const stamp = <T extends { CreateIndex: number }>(items: readonly T[], known: (item: T) => T | undefined): T[] =>
    items.map((it) => ({ ...it, CreateIndex: known(it)?.CreateIndex ?? index, ModifyIndex: index }));
  const nextRevision = () => 1 + Math.max(0, ...[...acl.revisions.values()].map((it) => it.Number));
  return {
    Policies: stamp(put.Policies, ({ Name }) => acl.policies.get(Name)),
    Tokens: stamp(put.Tokens, ({ AccessorID }) => acl.tokens.get(AccessorID)),
    Roles: stamp(put.Roles, ({ ID }) => acl.roles.get(ID)),
    AuthMethods: stamp(put.AuthMethods, ({ Name }) => acl.authMethods.get(Name)),
    BindingRules: stamp(put.BindingRules, ({ ID }) => acl.bindingRules.get(ID)),
    OneTimeTokens: stamp(put.OneTimeTokens, () => undefined),
    Revisions: put.Revisions.map((it) => ({ ...it, Number: it.Number || nextRevision() })),
  };
}

/** Returns an error message if an object to delete does not exist. Deleting an unknown policy is no error. */
function missing({ acl }: State, { Tokens, Roles, AuthMethods, BindingRules }: AclNames): string | undefined {
  const unknown = Tokens.filter((it) => !acl.tokens.has(it));
  if (unknown.length > 0) return `Cannot delete nonexistent tokens: ${unknown.join(", ")}`;
  if (Roles.some((it) => !acl.roles.has(it))) return "ACL role not found";
  if (AuthMethods.some((it) => !acl.authMethods.has(it))) return "ACL auth method not found";
  return BindingRules.some((it) => !acl.bindingRules.has(it)) ? "ACL binding rule not found" : undefined;
}

/** Returns an error message for a dangling reference, a duplicate role name or a second default auth method. */
function conflict({ acl }: State, put: AclObjects): string | undefined {
  for (const { ID, Name, Policies } of put.Roles) {
    const other = [...acl.roles.values()].find((it) => it.Name === Name);
    if (other !== undefined && other.ID !== ID) return `role with name ${Name} already exists`;
    const unknown = Policies.find((it) => !acl.policies.has(it.Name));
    if (unknown !== undefined) return `cannot find policy ${unknown.Name}`;
  }
  for (const { Roles } of put.Tokens) {
    const unknown = Roles.find(({ ID }) => !acl.roles.has(ID));
    if (unknown !== undefined) return `cannot find role ${unknown.ID}`;
  }
  for (const { Name, Default } of put.AuthMethods) {
    const other = [...acl.authMethods.values()].find((it) => it.Default && it.Name !== Name);
    if (Default && other !== undefined) return `default method already exists: ${other.Name}`;
  }
  const orphan = put.BindingRules.find(({ AuthMethod }) => !acl.authMethods.has(AuthMethod));
  return orphan && `ACL auth method ${quote(orphan.AuthMethod).slice(1, -1)} not found`;
}
