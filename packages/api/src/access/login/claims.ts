// Turns a login's claims into permissions: the claims are mapped, and binding rules then select roles and policies.
import { compileFilter, own, SteppeError, setOwn } from "@steppe/model";
import { type AclAuthMethod, AclClaims, AclToken } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { CLAIMS } from "../complete.ts";

export type RawClaims = Readonly<Record<string, unknown>>;

/** Applies the auth method's claim mappings. Throws `invalid` for a claim that cannot be converted to a string. */
export function mapClaims({ Config }: AclAuthMethod, raw: RawClaims): AclClaims {
  const claims = AclClaims.create();
  for (const [source, name] of Object.entries(Config?.ClaimMappings ?? {})) {
    const value = claimAt(raw, source);
    if (value !== undefined) setOwn(claims.value, name, textOf(source, value));
  }
  for (const [source, name] of Object.entries(Config?.ListClaimMappings ?? {})) {
    const value = claimAt(raw, source);
    if (value === undefined) continue;
    const Values = (Array.isArray(value) ? value : [value]).map((it) => textOf(source, it)).filter((it) => it !== "");
    setOwn(claims.list, name, { Values });
  }
  return claims;
}

/** Looks up a claim by name, or by JSON pointer if `source` starts with a slash. */
function claimAt(raw: RawClaims, source: string): unknown {
  if (!source.startsWith("/")) return own(raw, source) ?? undefined;
  const steps = source
    .slice(1)
    .split("/")
    .map((it) => it.replaceAll("~1", "/").replaceAll("~0", "~"));
  return (
    steps.reduce<unknown>(
      (at, step) => (typeof at === "object" && at !== null ? own(at as RawClaims, step) : undefined),
      raw,
    ) ?? undefined
  );
}

function textOf(source: string, value: unknown): string {
  if (typeof value === "string") return value;
  if (typeof value === "number") return String(Math.trunc(value));
  if (typeof value === "boolean") return String(value);
  if (Array.isArray(value)) return JSON.stringify(value);
  throw new SteppeError("invalid", `error converting claim '${source}' to string`);
}

/** Builds the token that the auth method's binding rules grant; undefined if the rules grant nothing. */
export function boundToken(acl: StateView["acl"], method: AclAuthMethod, claims: AclClaims): AclToken | undefined {
  const rules = [...acl.bindingRules.values()].filter(({ AuthMethod }) => AuthMethod === method.Name);
  const matching = rules.filter(({ Selector }) => matches(Selector, claims));
  const value = Object.fromEntries(Object.entries(claims.value).map(([name, text]) => [name, text.toLowerCase()]));
  const lowered = { value };
  const named = (type: string) =>
    matching.filter(({ BindType }) => BindType === type).map(({ BindName }) => filledIn(BindName, lowered));
  const [policies, roles] = [new Set(named("policy")), new Set(named("role"))];
  const isManagement = matching.some(({ BindType }) => BindType === "management");
  const Policies = [...acl.policies.keys()].filter((name) => policies.has(name));
  const Roles = [...acl.roles.values()].filter(({ Name }) => roles.has(Name)).map(({ ID }) => ({ ID, Name: "" }));
  if (!isManagement && Policies.length + Roles.length === 0) return undefined;
  const words = { value: { ...claims.value, auth_method_type: method.Type, auth_method_name: method.Name } };
  const shared = { Name: filledIn(method.TokenNameFormat, words), ExpirationTTL: method.MaxTokenTTL };
  const grants = isManagement ? { Type: "management" } : { Type: "client", Policies, Roles };
  return AclToken.create({ ...shared, ...grants, Global: method.TokenLocality === "global" });
}

function matches(selector: string, claims: AclClaims): boolean {
  if (selector === "") return true;
  try {
    return compileFilter<AclClaims>(selector, CLAIMS)(claims);
  } catch (error) {
    // The selector was valid when it was stored. If it cannot be evaluated now, it matches no identity.
    if (error instanceof SteppeError) return false;
    throw error;
  }
}

/** Replaces each `${value.name}` with that claim. Throws `invalid` if the identity lacks the claim. */
function filledIn(text: string, { value }: Pick<AclClaims, "value">): string {
  return text.replaceAll(/\$\{\s*([^}]+?)\s*\}/g, (_, name: string) => {
    const found = own(value, name.replace(/^value\./, ""));
    if (found === undefined) throw new SteppeError("invalid", `unknown variable accessed: ${name}`);
    return found;
  });
}
