import {
  AclAuthMethod,
  AclBindingRule,
  type AclNames,
  AclObjects,
  AclPolicy,
  AclRevision,
  AclRole,
  AclToken,
  OneTimeToken,
} from "@steppe/proto";
import { DigestedMap, without } from "./digested-map.ts";

/** The region's ACL objects. They are never changed in place. */
export class AclTable {
  readonly policies: DigestedMap<AclPolicy> = new DigestedMap(AclPolicy);
  /** By accessor ID. */
  readonly tokens: DigestedMap<AclToken> = new DigestedMap(AclToken);
  readonly tokenOfSecret: Map<string, AclToken> = new Map();
  readonly roles: DigestedMap<AclRole> = new DigestedMap(AclRole);
  readonly authMethods: DigestedMap<AclAuthMethod> = new DigestedMap(AclAuthMethod);
  readonly bindingRules: DigestedMap<AclBindingRule> = new DigestedMap(AclBindingRule);
  /** By their secrets. */
  readonly oneTimeTokens: DigestedMap<OneTimeToken> = new DigestedMap(OneTimeToken);
  /** The write history of the objects that all regions share, by revision ID. */
  readonly revisions: DigestedMap<AclRevision> = new DigestedMap(AclRevision);
  /** The index of the last ACL bootstrap; 0 before the first. */
  bootstrapIndex = 0;

  /** Leaves the tokens' secrets out of the digests, since read replicas in other regions do not get them. */
  digestWithoutSecrets(): void {
    this.tokens.digestBy(without(AclToken, "SecretID"));
    this.oneTimeTokens.digestBy(without(OneTimeToken, "OneTimeSecretID"));
  }

  put({ Policies, Tokens, Roles, AuthMethods, BindingRules, OneTimeTokens, Revisions }: AclObjects): void {
    for (const it of Policies) this.policies.set(it.Name, it);
    for (const it of Tokens) {
      this.#forgetSecret(it.AccessorID);
      this.tokens.set(it.AccessorID, it);
      this.tokenOfSecret.set(it.SecretID, it);
    }
    for (const it of Roles) this.roles.set(it.ID, it);
    for (const it of AuthMethods) this.authMethods.set(it.Name, it);
    for (const it of BindingRules) this.bindingRules.set(it.ID, it);
    for (const it of OneTimeTokens) this.oneTimeTokens.set(it.OneTimeSecretID, it);
    for (const it of Revisions) this.revisions.set(it.ID, it);
  }

  /** Returns the removed objects. Unknown names are ignored. */
  remove(names: AclNames): AclObjects {
    for (const it of names.Tokens) this.#forgetSecret(it);
    return {
      Policies: take(this.policies, names.Policies),
      Tokens: take(this.tokens, names.Tokens),
      Roles: take(this.roles, names.Roles),
      AuthMethods: take(this.authMethods, names.AuthMethods),
      BindingRules: take(this.bindingRules, names.BindingRules),
      OneTimeTokens: take(this.oneTimeTokens, names.OneTimeTokens),
      Revisions: take(this.revisions, names.Revisions),
    };
  }

  /** The table as snapshot records. Tokens can be numerous, so each gets its own record. */
  *records(): Generator<AclObjects> {
    const rest = {
      Policies: [...this.policies.values()],
      Roles: [...this.roles.values()],
      AuthMethods: [...this.authMethods.values()],
      BindingRules: [...this.bindingRules.values()],
      OneTimeTokens: [...this.oneTimeTokens.values()],
      Revisions: [...this.revisions.values()],
    };
    if (Object.values(rest).some((list) => list.length > 0)) yield { ...rest, Tokens: [] };
    for (const token of this.tokens.values()) yield AclObjects.create({ Tokens: [token] });
  }

  #forgetSecret(accessorId: string): void {
    const known = this.tokens.get(accessorId);
    if (known !== undefined) this.tokenOfSecret.delete(known.SecretID);
  }
}

function take<T>(table: Map<string, T>, keys: readonly string[]): T[] {
  const found = keys.map((key) => table.get(key)).filter((it) => it !== undefined);
  for (const key of keys) table.delete(key);
  return found;
}
