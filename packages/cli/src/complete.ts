import { Api } from "./api/api.ts";
import { AGENT_FLAGS, connectionOf } from "./api/connection.ts";
import type { Command } from "./command.ts";
import { readArguments } from "./command-line.ts";
import { COMMANDS, findCommand, SHORT_FORMS } from "./commands.ts";
import { allFlags } from "./help.ts";

/** What may stand where a command's usage says so: the path of a list, and the field of its items. */
const NAMES: Readonly<Record<string, readonly [list: string, field: string]>> = {
  JOB: ["/v1/jobs", "ID"],
  ALLOC: ["/v1/allocations", "ID"],
  NODE: ["/v1/nodes", "ID"],
  DEPLOYMENT: ["/v1/deployments", "ID"],
  EVALUATION: ["/v1/evaluations", "ID"],
  PATH: ["/v1/vars", "Path"],
  NAME: ["/v1/namespaces", "Name"],
  POOL: ["/v1/node/pools", "Name"],
  POLICY: ["/v1/acl/policies", "Name"],
  ROLE: ["/v1/acl/roles", "ID"],
  ACCESSOR: ["/v1/acl/tokens", "AccessorID"],
};

/** Prints what the last word of a command line may become, a line for each. */
export async function complete(line: string): Promise<number> {
  const words = line.split(/\s+/).slice(1);
  const last = words.at(-1) ?? "";
  const found = findCommand(words.slice(0, -1));
  const candidates = found === undefined ? nextWords(words.slice(0, -1)) : await forCommand(await found.load(), last);
  const fitting = [...new Set(candidates)].filter((it) => it.startsWith(last)).sort();
  process.stdout.write(fitting.map((it) => `${it}\n`).join(""));
  return 0;
}

function nextWords(typed: readonly string[]): string[] {
  return [...Object.keys(COMMANDS), ...Object.keys(SHORT_FORMS)]
    .map((name) => name.split(" "))
    .filter((name) => typed.every((word, i) => word === name[i]))
    .flatMap((name) => name[typed.length] ?? []);
}

async function forCommand(command: Command, last: string): Promise<string[]> {
  if (last.startsWith("-")) return [...allFlags(command).keys()].map((name) => `-${name}`);
  const [, argument = ""] = /^.*?\] \[?([A-Z]+)/.exec(command.usage) ?? [];
  const [list, field] = NAMES[argument] ?? [];
  if (list === undefined || field === undefined) return [];
  const api = new Api(connectionOf(readArguments([], AGENT_FLAGS)[0]));
  // Without an agent there are no names.
  const items = await api.get<Record<string, string>[]>(list, { prefix: last }).catch(() => []);
  return items.flatMap((item) => item[field] ?? []);
}
