// Lists commands without loading them: the overview of `steppe help`, and the subcommands of a group such as `job`.
import { didYouMean } from "@steppe/model/did-you-mean";
import { COMMANDS, SHORT_FORMS } from "./commands.ts";
import { WIDTH, wrap } from "./help.ts";

/** Every top-level command, under the heading that the overview and the reference list it under. */
export const CATEGORIES: Readonly<Record<string, readonly string[]>> = {
  "Common commands": ["agent", "chaos", "cluster", "job", "status", "trace", "ui", "version"],
  "Jobs and workloads": ["alloc", "deployment", "eval", "fmt", "namespace", "scaling", "service", "var", "volume"],
  "Regions and testing": ["demo", "region", "simulate-nodes"],
  "Operations and setup": [
    "acl",
    "agent-info",
    "check",
    "completion",
    "config",
    "env",
    "import",
    "init",
    "join",
    "login",
    "logout",
    "machine",
    "monitor",
    "node",
    "operator",
    "server",
    "system",
    "tls",
    "worker",
  ],
};

/** The summaries of command groups, which have subcommands but cannot be run themselves. */
export const GROUPS: Readonly<Record<string, string>> = {
  acl: "Manage ACL tokens, policies, roles and auth methods",
  "acl auth-method": "Manage auth methods, for logins with JWT or OIDC",
  "acl binding-rule": "Manage the rules that grant permissions to logins",
  "acl policy": "Manage ACL policies",
  "acl replication": "Check or resume replication from the authoritative region",
  "acl role": "Manage ACL roles",
  "acl token": "Manage ACL tokens",
  alloc: "Inspect allocations, read their logs, run commands in them",
  chaos: "Test a service under faults and report the result",
  config: "Validate agent configuration files",
  deployment: "Monitor, promote, pause or fail deployments",
  eval: "Inspect or delete evaluations",
  job: "Run, plan, inspect, scale and stop jobs",
  "job periodic": "Launch periodic jobs",
  "job tag": "Manage the tags of job versions",
  machine: "List and remove machines, and manage join tokens",
  "machine token": "Manage the tokens with which machines join",
  namespace: "Manage namespaces",
  node: "Inspect and drain nodes, and manage node pools",
  "node intro": "Create introduction tokens for new nodes",
  "node meta": "Show or set a node's metadata",
  "node pool": "Manage node pools",
  operator: "Manage snapshots, keys, the log and the scheduler",
  "operator autopilot": "Show the health of a region, and set its thresholds",
  "operator gossip": "Generate the key that a region's servers share",
  "operator gossip keyring": "Generate the key that a region's servers share",
  "operator keyring": "Check or reset the keyring",
  "operator log": "Inspect or rebuild a region's log",
  "operator raft": "Manage log replicas and leadership",
  "operator root": "Manage root keys",
  "operator root keyring": "Manage root keys",
  "operator scheduler": "Show or update the scheduler configuration",
  "operator snapshot": "Save, restore and inspect snapshots",
  region: "List, drain and fail over regions",
  scaling: "Inspect scaling policies",
  "scaling policy": "Inspect scaling policies",
  server: "List servers, and join or remove them",
  service: "Inspect or delete service registrations",
  system: "Run garbage collection, or recompute job summaries",
  "system reconcile": "Recompute job summaries",
  tls: "Create a CA and certificates for mutual TLS",
  "tls ca": "Create a certificate authority",
  "tls cert": "Create certificates",
  var: "Manage variables and locks",
  volume: "Manage dynamic host volumes",
};

/** `name` may be a command or a group. */
export function summaryOf(name: string): string {
  return COMMANDS[name]?.summary ?? GROUPS[name] ?? "";
}

/** The sorted full names of a group's commands, at any depth. For a command, returns that command. */
export function commandsIn(group: string): string[] {
  return Object.keys(COMMANDS)
    .filter((name) => `${name} `.startsWith(`${group} `))
    .sort();
}

/** The longest prefix of `words` that names a group; empty if the first word names none. */
export function longestGroup(words: readonly string[]): readonly string[] {
  const length = words.findIndex((_, last) => !Object.hasOwn(GROUPS, words.slice(0, last + 1).join(" ")));
  return length === -1 ? words : words.slice(0, length);
}

/** The words that can follow `typed` in a command's name. */
export function nextWords(typed: readonly string[]): string[] {
  return [...Object.keys(COMMANDS), ...Object.keys(SHORT_FORMS)]
    .map((name) => name.split(" "))
    .filter((name) => typed.every((word, i) => word === name[i]))
    .flatMap((name) => name[typed.length] ?? []);
}

/** The subcommands of `cluster` that people type first. Listed here, because loading that command is slow. */
const CLUSTER_WORDS = ["up", "down", "kill", "crash", "partition", "cut", "heal", "undo"];

/** The message for words that name no command or group. */
export function unknownCommand(words: readonly string[]): string {
  const group = longestGroup(words);
  const word = words[group.length] ?? "";
  const quoted = (last: string): string => JSON.stringify([...group, last].join(" "));
  if (group.length === 0 && CLUSTER_WORDS.includes(word))
    return `unknown command ${JSON.stringify(words.join(" "))}; did you mean "cluster ${word}"?\n${listHint(group)}`;
  const hint = word.startsWith("-")
    ? didYouMean(word, ["-help", "--help", "-version", "--version"], String) || "; options go after the command"
    : didYouMean(word, nextWords(group), quoted);
  return `unknown command ${JSON.stringify(words.join(" "))}${hint}\n${listHint(group)}`;
}

function listHint(group: readonly string[]): string {
  return `Run \`${["steppe help", ...group].join(" ")}\` for a list of commands.\n`;
}

/** The overview only names these, to fit on one screen. */
const SELDOM_TYPED = ["agent-info", "check", "completion", "config", "simulate-nodes", "system", "worker"];

/** The text of `steppe help`. It has no blank lines, so that it fits on one screen. */
export function overview(): string {
  const width = widest(Object.values(CATEGORIES).flat());
  return [
    "Usage: steppe <command> [options] [arguments]",
    `Run "steppe help <command>" for a command's subcommands or options.`,
    ...Object.entries(CATEGORIES).flatMap(([heading, names]) => [
      `${heading}:`,
      ...names.filter((name) => !SELDOM_TYPED.includes(name)).map((name) => row(name, width, summaryOf(name))),
    ]),
    `Others: ${SELDOM_TYPED.join(", ")}`,
  ].join("\n");
}

export function groupHelp(group: string): string {
  const names = subcommandsOf(group);
  const short = Object.entries(SHORT_FORMS).flatMap(([form, name]) => (name.startsWith(`${group} `) ? form : []));
  return [
    `Usage: steppe ${group} <subcommand> [options] [arguments]`,
    "",
    `  ${summaryOf(group)}.`,
    "",
    "Subcommands:",
    ...names.map((name) => row(name, widest(names), summaryOf(`${group} ${name}`))),
    "",
    ...(short.length === 0 ? [] : wrap(`Short forms that directly follow "steppe": ${short.join(", ")}.`, WIDTH)),
    `Run "steppe help ${group} <subcommand>" for details.`,
  ].join("\n");
}

/**
 * For each command of the group, the word after the group's name. If only one command has that word, the whole rest of
 * its name is used instead.
 */
function subcommandsOf(group: string): string[] {
  const rests = commandsIn(group).map((name) => name.slice(group.length + 1));
  const byWord = Map.groupBy(rests, (rest) => rest.replace(/ .*/, ""));
  return [...byWord].flatMap(([word, sharing]) => (sharing.length === 1 ? sharing : word));
}

function widest(names: readonly string[]): number {
  return Math.max(...names.map(({ length }) => length));
}

function row(name: string, width: number, summary: string): string {
  return `  ${name.padEnd(width)}  ${summary}`;
}
