import { globMatcher, quote, SteppeError } from "@steppe/model";
import type { Scope } from "./capabilities.ts";
import type { Rule } from "./rules.ts";

/** All that is granted on the names that match a pattern, by all policies together. */
interface Grant {
  readonly pattern: string;
  readonly matches: (name: string) => boolean;
  readonly capabilities: Set<string>;
}

interface Grants {
  readonly exact: Map<string, Grant>;
  /** The closest first. */
  readonly globs: Grant[];
}

/** The allocation that a task, or the node that runs it, asks for. */
export interface Workload {
  readonly allocId: string;
  /** Whose end the node may wait for, and whose disk it may take over; empty: none. */
  readonly previousAllocId: string;
}

/** What is known of a caller besides its rules. */
export interface Bearer {
  readonly workload?: Workload;
  /** Other regions do not know it: a local token, or the identity of a task. */
  readonly isLocal?: boolean;
  /** Of its token. */
  readonly accessorId?: string | undefined;
}

/**
 * What a caller may do. A rule for exactly the name counts alone; else, of the patterns that match, the one with the
 * most letters besides its stars, and of several such ones the last by the order of its letters. What policies
 * grant by the same pattern is united, and one `deny` among it takes away all. A denied namespace also hides its
 * variables from the rules of other namespace patterns.
 */
export class Access {
  /** May do everything, also what rules deny. */
  readonly isManagement: boolean;
  /** Undefined for people and programs outside. */
  readonly workload: Workload | undefined;
  readonly accessorId: string | undefined;
  readonly isLocal: boolean;
  readonly #grants = new Map<Scope, Grants>();

  constructor(isManagement: boolean, rules: readonly Rule[], { workload, isLocal = false, accessorId }: Bearer = {}) {
    this.isManagement = isManagement;
    this.workload = workload;
    this.accessorId = accessorId;
    this.isLocal = isLocal;
    for (const rule of rules) this.#add(rule);
    for (const { globs } of this.#grants.values()) globs.sort(closestFirst);
  }

  /** Rules that grant the same, for another process to make it from. */
  get rules(): Rule[] {
    return [...this.#grants].flatMap(([scope, { exact, globs }]) =>
      [...exact.values(), ...globs].map((it) => ({
        scope,
        pattern: it.pattern,
        policy: "",
        capabilities: [...it.capabilities],
      })),
    );
  }

  /** Whether any of the capabilities is there on what is named. */
  allows(scope: Scope, name: string, ...anyOf: readonly string[]): boolean {
    return this.isManagement || includesAny(this.#grantFor(scope, name), anyOf);
  }

  /** Whether any of the capabilities is there on anything of the kind; without capabilities: any at all. */
  allowsSomewhere(scope: Scope, ...anyOf: readonly string[]): boolean {
    if (this.isManagement) return true;
    const grants = this.#grants.get(scope);
    return [...(grants?.exact.values() ?? []), ...(grants?.globs ?? [])].some((it) => includesAny(it, anyOf));
  }

  /** Whether there is any capability on what is named. */
  knows(scope: Scope, name: string): boolean {
    return this.isManagement || includesAny(this.#grantFor(scope, name), []);
  }

  /** Whether there is any capability on any variable of the namespace. */
  knowsVariablesIn(namespace: string): boolean {
    const grants = this.#grants.get("variables");
    const holds = (it: Grant) =>
      includesAny(it, []) && globMatcher(namespaceIn(it.pattern))(namespace) && !this.#isOverruled(it, namespace);
    return this.isManagement || [...(grants?.exact.values() ?? []), ...(grants?.globs ?? [])].some(holds);
  }

  /** Throws `permission-denied`, and says what is missing, unless one of the capabilities is there. */
  require(scope: Scope, name: string, ...anyOf: readonly string[]): undefined {
    if (!this.allows(scope, name, ...anyOf)) throw denied(`missing ${describeRights(scope, name, anyOf)}`);
  }

  /** Whether there is any capability at all. */
  get allowsAnything(): boolean {
    return this.isManagement || [...this.#grants.keys()].some((scope) => this.allowsSomewhere(scope));
  }

  /** For what a server does in another region, or shows of one, on the caller's behalf. */
  requireGlobal(): undefined {
    if (this.isLocal) throw denied("a global token is required for other regions");
  }

  #add({ scope, pattern, capabilities }: Rule): void {
    const grants: Grants = this.#grants.get(scope) ?? { exact: new Map(), globs: [] };
    this.#grants.set(scope, grants);
    const isGlob = pattern.includes("*");
    const known = isGlob ? grants.globs.find((it) => it.pattern === pattern) : grants.exact.get(pattern);
    const grant: Grant = known ?? { pattern, matches: globMatcher(pattern), capabilities: new Set() };
    for (const capability of capabilities) grant.capabilities.add(capability);
    if (known !== undefined) return;
    if (isGlob) grants.globs.push(grant);
    else grants.exact.set(pattern, grant);
  }

  #grantFor(scope: Scope, name: string): Grant | undefined {
    const grants = this.#grants.get(scope);
    const grant = grants?.exact.get(name) ?? grants?.globs.find(({ matches }) => matches(name));
    return scope === "variables" && grant && this.#isOverruled(grant, namespaceIn(name)) ? undefined : grant;
  }

  /** A rule on variables outlasts a `deny` of the namespace only if it names that namespace, or has the same label. */
  #isOverruled(variables: Grant, namespace: string): boolean {
    const label = namespaceIn(variables.pattern);
    const grant = this.#grantFor("namespace", namespace);
    return grant?.capabilities.has("deny") === true && label !== namespace && label !== grant.pattern;
  }
}

/** For a caller without the right; clients look for how the text ends. */
export function denied(reason = ""): SteppeError {
  return new SteppeError("permission-denied", reason === "" ? "Permission denied" : `${reason}: Permission denied`);
}

/** The namespace of a `variableName`. */
function namespaceIn(variable: string): string {
  return variable.slice(0, variable.indexOf("\0"));
}

function includesAny(grant: Grant | undefined, anyOf: readonly string[]): boolean {
  if (grant === undefined || grant.capabilities.size === 0 || grant.capabilities.has("deny")) return false;
  return anyOf.length === 0 || anyOf.some((it) => grant.capabilities.has(it));
}

function closestFirst({ pattern: a }: Grant, { pattern: b }: Grant): number {
  return lettersOf(b) - lettersOf(a) || (a < b ? 1 : -1);
}

function lettersOf(pattern: string): number {
  return pattern.replaceAll("*", "").length;
}

function describeRights(scope: Scope, name: string, anyOf: readonly string[]): string {
  if (name === "") return anyOf.map((it) => `${scope}:${it}`).join(" or ");
  if (scope !== "variables") return `${anyOf.join(" or ")} in ${scope.replace("_", " ")} ${quote(name)}`;
  const [namespace = "", path = ""] = name.split("\0");
  return `${anyOf.join(" or ")} on the variable ${quote(path)} in namespace ${quote(namespace)}`;
}
