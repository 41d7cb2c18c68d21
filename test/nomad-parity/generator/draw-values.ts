// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how a job file writes a reference
// Draws the texts that a task is given: names with dashes and dots, references and escapes.
//
// Nomad resolves the entries of one `env` or `meta` block in the order of a Go map, so none refers to another of its kind.
import type { SeededRandom } from "../../../packages/sim/src/kernel/random.ts";
import type { TaskValues, Texts } from "./plan.ts";

/** What texts may refer to. */
export interface Scope {
  readonly isPinned: boolean;
  readonly ports: readonly string[];
  readonly metaKeys: readonly string[];
}

export const PORT_LABELS: readonly string[] = ["http", "web-ui", "admin_api", "gRPC"];
const META_KEYS = ["owner", "team-name", "app.version", "Tier", "log_level"];
const ENV_NAMES = ["APP_URL", "APP_mode", "APP-NAME", "APP.home", "APP_2"];

const WORDS = ["plain", "two words", "100%", "$HOME", "ü", '\\"quoted\\"', "it's", "a\\\\b", "{x}", "--flag=1"];
/** In the parsed job, these are `$${…}` and `%%{…}`: parsing removes one `$` or `%`. */
const ESCAPES = ["$$${WHO}", "$$${UNSET:-fallback}", "$$${NOMAD_DC}", "%%%{http_code}"];
/** Nomad fails a task that has one of these in its `config`. Elsewhere they stay as they are. */
const UNKNOWN = ["$${UNSET}", "${NOMAD_PORT_none}", "${meta.none}", "%%{http_code}"];

const OF_GROUP = [
  "JOB_NAME",
  "JOB_ID",
  "GROUP_NAME",
  "ALLOC_NAME",
  "ALLOC_INDEX",
  "ALLOC_ID",
  "NAMESPACE",
  "DC",
  "REGION",
];
const OF_TASK = ["TASK_NAME", "TASK_DIR", "ALLOC_DIR", "SECRETS_DIR", "MEMORY_LIMIT", "CPU_LIMIT", "SHORT_ALLOC_ID"];
const OF_PORT = ["PORT", "ADDR", "IP", "HOST_PORT", "HOST_ADDR", "HOST_IP", "ALLOC_PORT"];
const OF_NODE = ["node.datacenter", "node.region", "node.pool", "attr.kernel.name", "attr.cpu.arch"];

export function some<T>(random: SeededRandom, items: readonly T[], probability: number): T[] {
  return items.filter(() => random.chance(probability));
}

export function drawMeta(random: SeededRandom, level: string): Texts {
  const values = [level, `${level} ${random.pick(WORDS)}`, `${level} \${node.datacenter}`, `${level} \${NOMAD_DC}`];
  return Object.fromEntries(some(random, META_KEYS, 0.3).map((key) => [key, random.pick(values)]));
}

export function drawTags(random: SeededRandom, scope: Scope): string[] {
  const names = [OF_GROUP.map(nomad), nodeNames(scope), portNames(scope), metaNames(scope)];
  return times(random, 3, () => text(random, [WORDS, ESCAPES, UNKNOWN, ...names.map((it) => references(random, it))]));
}

export function drawTaskValues(random: SeededRandom, outer: Scope, hasService: boolean): TaskValues {
  const meta = drawMeta(random, "task");
  const scope = { ...outer, metaKeys: [...outer.metaKeys, ...Object.keys(meta)] };
  const variables = [[...OF_GROUP, ...OF_TASK].map(nomad), portNames(scope), metaNames(scope)];
  const known = [...variables, nodeNames(scope)];
  const inEnv = [WORDS, ESCAPES, UNKNOWN, ...known.map((it) => references(random, it))];
  const env = Object.fromEntries(some(random, ENV_NAMES, 0.5).map((name) => [name, text(random, inEnv)]));
  const final = [...variables.map((names) => names.map(cleaned)), Object.keys(env)];
  const inArgs = [WORDS, ESCAPES, references(random, nodeNames(scope)), ...final.map((it) => it.map(configReference))];
  const calls = [...known, ...final].map((names) => names.map((name) => `{{ env \\"${name}\\" }}`));
  return {
    meta,
    env,
    args: times(random, 4, () => text(random, inArgs)),
    template: random.chance(0.5) ? times(random, 4, () => text(random, [...inEnv, ...calls])).join("\\n") : undefined,
    envFile: random.chance(0.2) ? `APP_FILE=\\"${text(random, calls)}\\"\\nAPP_2=from-file` : undefined,
    tags: hasService ? drawTags(random, scope) : undefined,
  };
}

const nomad = (name: string): string => `NOMAD_${name}`;
const nodeNames = ({ isPinned }: Scope): string[] => (isPinned ? [...OF_NODE, "node.unique.name"] : OF_NODE);
const portNames = ({ ports }: Scope): string[] => ports.flatMap((port) => OF_PORT.map((it) => nomad(`${it}_${port}`)));
const metaNames = ({ metaKeys }: Scope): string[] => metaKeys.map((key) => nomad(`META_${key}`));

/** The name in the finished environment, which is what `config` sees. */
function cleaned(name: string): string {
  return /^NOMAD_(ADDR|IP|PORT|HOST_PORT|META)_/.test(name) ? name.replaceAll("-", "_") : name;
}

/** People write a reference with one `$` or two, and both forms have one in the parsed job. */
function references(random: SeededRandom, names: readonly string[]): string[] {
  return names.map((name) => `${random.pick(["$", "$", "$$"])}{${name}}`);
}

function configReference(name: string): string {
  return name.includes(".") ? `$\${env[\\"${name}\\"]}` : `${name.startsWith("NOMAD_") ? "$" : "$$"}{${name}}`;
}

function text(random: SeededRandom, kinds: readonly (readonly string[])[]): string {
  const available = kinds.filter((pieces) => pieces.length > 0);
  return times(random, 3, () => random.pick(random.pick(available))).join(random.pick([" ", ":", "/", ","]));
}

function times<T>(random: SeededRandom, most: number, make: () => T): T[] {
  return Array.from({ length: 1 + random.below(most) }, make);
}
