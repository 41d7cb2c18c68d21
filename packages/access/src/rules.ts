import { type Attribute, BodyReader, EMPTY_SCOPE, evaluate, parseHcl, type ReadBlock } from "@steppe/jobspec";
import { quote, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { IMPLIED, type Scope, VOCABULARIES } from "./capabilities.ts";

/** What a policy grants on the things whose names match a pattern. */
export interface Rule {
  readonly scope: Scope;
  /** A name, in which `*` stands for any text; of variables `variableName`; empty where there is one thing only. */
  readonly pattern: string;
  /** The short form that was written; empty = none. */
  readonly policy: string;
  /** With all that short forms stand for and capabilities bring with them. */
  readonly capabilities: readonly string[];
}

const LABELS: Readonly<Partial<Record<Scope, { readonly valid: RegExp; readonly words: string }>>> = {
  namespace: { valid: /^[a-zA-Z0-9-*]{1,128}$/, words: "namespace" },
  node_pool: { valid: /^[a-zA-Z0-9-_*]{1,128}$/, words: "node pool" },
  host_volume: { valid: /^[a-zA-Z0-9-*]{1,128}$/, words: "host volume" },
};

const SINGLE: readonly Scope[] = ["agent", "node", "operator", "plugin", "quota", "sentinel"];

/** What rules and questions name a variable by. */
export function variableName(namespace: string, path: string): string {
  return `${namespace}\0${path}`;
}

/**
 * The rules of a policy, written in HCL or JSON. `strict`: for one that is written now; older ones may have blocks that
 * nobody knows. Throws `invalid` in the API's words.
 */
export function parseRules(text: string, { strict }: { readonly strict: boolean }): readonly Rule[] {
  if (text.trim() === "") return [];
  const body = new BodyReader(parsed(text));
  const rules = [...Object.keys(LABELS), ...SINGLE].flatMap((scope) => rulesOf(body, scope as Scope));
  const unknown = body.unknown().map(({ name }) => name);
  const hint = body.hint(unknown[0] ?? "");
  if (rules.length === 0) throw invalid(`Invalid policy: ${hint ? text.trimEnd() : text}${hint}`);
  if (strict && unknown.length > 0) throw invalid(`Invalid or duplicate policy keys: ${unknown.join(", ")}${hint}`);
  return rules;
}

/** As Nomad's `RulesJSON`, which its web page reads. */
export function describeRules(rules: readonly Rule[]): object {
  const of = (scope: Scope) => rules.filter((it) => it.scope === scope);
  const listed = <T>(items: T[]) => (items.length === 0 ? null : items);
  const named = (it: Rule) => ({ Name: it.pattern, Policy: it.policy, Capabilities: it.capabilities });
  const single = (scope: Scope) => of(scope).map(({ policy }) => ({ Policy: policy }))[0] ?? null;
  const variablesIn = (namespace: string) => {
    const prefix = variableName(namespace, "");
    const inside = of("variables").filter(({ pattern }) => pattern.startsWith(prefix));
    const Paths = listed(
      inside.map((it) => ({ PathSpec: it.pattern.slice(prefix.length), Capabilities: it.capabilities })),
    );
    return Paths && { Paths };
  };
  return {
    Namespaces: listed(of("namespace").map((it) => ({ ...named(it), Variables: variablesIn(it.pattern) }))),
    NodePools: listed(of("node_pool").map(named)),
    HostVolumes: listed(of("host_volume").map(named)),
    Agent: single("agent"),
    Node: single("node"),
    Operator: single("operator"),
    Quota: single("quota"),
    Plugin: single("plugin"),
  };
}

function parsed(text: string): ReturnType<typeof parseHcl> {
  try {
    return parseHcl(text, text.trimStart().startsWith("{") ? "rules.json" : "rules.hcl", { dialect: "hcl1" });
  } catch (error) {
    if (error instanceof SteppeError) throw invalid(`Failed to parse ACL Policy: ${error.message}`);
    throw error;
  }
}

function rulesOf(body: BodyReader, scope: Scope): Rule[] {
  const label = LABELS[scope];
  if (label === undefined) {
    const blocks = body.blocks(scope);
    if (blocks.length > 1) throw invalid(`Invalid or duplicate policy keys: ${scope}`);
    return blocks.map((block) => ruleOf(scope, "", new BodyReader(block.body)));
  }
  return labelledBlocks(body, scope).flatMap(({ labels: [name = ""], body: inner }) => {
    if (!label.valid.test(name)) throw invalid(`Invalid ${label.words} name ${quote(name)}`);
    const reader = new BodyReader(inner);
    const variables = scope === "namespace" ? reader.blocks("variables").flatMap((it) => variableRules(name, it)) : [];
    return [ruleOf(scope, name, reader), ...variables];
  });
}

function labelledBlocks(body: BodyReader, scope: Scope): ReadBlock[] {
  try {
    return body.blocks(scope, 1);
  } catch (error) {
    // Options where the label's block should be: the label is missing.
    if (error instanceof SteppeError) throw invalid(`Invalid ${LABELS[scope]?.words} name: ${error.message}`);
    throw error;
  }
}

function variableRules(namespace: string, block: ReadBlock): Rule[] {
  const paths = new BodyReader(block.body).blocks("path", 1);
  if (paths.length === 0) throw invalid(`Invalid variable policy: no variable paths in namespace ${namespace}`);
  return paths.map(({ labels: [path = ""], body }) => {
    if (path === "") throw invalid(`Invalid missing variable path in namespace ${namespace}`);
    if (path.startsWith("/")) {
      throw invalid(`Invalid variable path ${quote(path)} in namespace ${namespace}: cannot start with a leading '/'`);
    }
    return ruleOf("variables", variableName(namespace, path), new BodyReader(body));
  });
}

function ruleOf(scope: Scope, pattern: string, reader: BodyReader): Rule {
  const { shorthands, capabilities: known } = VOCABULARIES[scope];
  const words = LABELS[scope]?.words ?? (scope === "variables" ? "variable" : scope);
  const policy = known.size > 0 || shorthands.size > 2 ? textOf(reader.attribute("policy")) : "";
  const named = known.size > 0 ? textsOf(reader.attribute("capabilities")) : [];
  const short = policy === "" && known.size > 0 ? [] : shorthands.get(policy);
  if (short === undefined)
    throw invalid(`Invalid ${words} policy: ${quote(policy)}${didYouMean(policy, shorthands.keys())}`);
  const wrong = named.find((it) => !known.has(it));
  if (wrong !== undefined) throw invalid(`Invalid ${words} capability '${wrong}'${didYouMean(wrong, known)}`);
  const implied = named.flatMap((it) => IMPLIED[scope]?.get(it) ?? []);
  return { scope, pattern, policy, capabilities: [...new Set([...named, ...short, ...implied])] };
}

function textOf(attribute: Attribute | undefined): string {
  return attribute === undefined ? "" : String(evaluate(attribute.value, EMPTY_SCOPE));
}

function textsOf(attribute: Attribute | undefined): string[] {
  const value = attribute === undefined ? [] : evaluate(attribute.value, EMPTY_SCOPE);
  return (Array.isArray(value) ? value : [value]).map(String);
}

function invalid(message: string): SteppeError {
  return new SteppeError("invalid", message);
}
