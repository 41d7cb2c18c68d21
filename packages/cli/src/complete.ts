import type { Route, Routes } from "@steppe/api-client";
import { AGENT_FLAGS, connect } from "./api/connection.ts";
import type { Command } from "./command.ts";
import { readArguments } from "./command-line.ts";
import { COMMANDS, findCommand, SHORT_FORMS } from "./commands.ts";
import { allFlags } from "./help.ts";

/** The routes that list objects and need no ID. */
type List = Exclude<
  { [R in Route]: Routes[R] extends Record<string, unknown>[] ? R : never }[Route],
  `${string}{id}${string}`
>;

/** What may stand where a command's usage says so: the route of a list, and the field of its items. */
const NAMES: Readonly<Record<string, readonly [list: List, field: string]>> = {
  JOB: ["GET /v1/jobs", "ID"],
  ALLOC: ["GET /v1/allocations", "ID"],
  NODE: ["GET /v1/nodes", "ID"],
  DEPLOYMENT: ["GET /v1/deployments", "ID"],
  EVALUATION: ["GET /v1/evaluations", "ID"],
  PATH: ["GET /v1/vars", "Path"],
  NAMESPACE: ["GET /v1/namespaces", "Name"],
  POOL: ["GET /v1/node/pools", "Name"],
  POLICY: ["GET /v1/acl/policies", "Name"],
  ROLE: ["GET /v1/acl/roles", "ID"],
  ACCESSOR: ["GET /v1/acl/tokens", "AccessorID"],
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
  const api = connect(readArguments([], AGENT_FLAGS)[0]);
  // Without an agent there are no names.
  const items: Record<string, unknown>[] = await api.call(list, { query: { prefix: last } }).catch(() => []);
  return items.map((item) => String(item[field]));
}
