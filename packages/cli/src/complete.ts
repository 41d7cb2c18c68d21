import type { PagedRoute } from "@steppe/api-client";
import { AGENT_FLAGS, connect } from "./api/connection.ts";
import { type Command, subcommandsOf } from "./command.ts";
import { type CommandLine, readArguments } from "./command-line.ts";
import { nextWords } from "./command-list.ts";
import { findCommand } from "./commands.ts";

/** The source of completions for each placeholder: a list route, and the field to take from its items. */
const NAMES: Readonly<Record<string, readonly [list: Exclude<PagedRoute, `${string}{id}${string}`>, field: string]>> = {
  JOB: ["GET /v1/jobs", "ID"],
  ALLOC: ["GET /v1/allocations", "ID"],
  NODE: ["GET /v1/nodes", "ID"],
  DEPLOYMENT: ["GET /v1/deployments", "ID"],
  EVALUATION: ["GET /v1/evaluations", "ID"],
  VARIABLE: ["GET /v1/vars", "Path"],
  NAMESPACE: ["GET /v1/namespaces", "Name"],
  POOL: ["GET /v1/node/pools", "Name"],
  POLICY: ["GET /v1/acl/policies", "Name"],
  ROLE: ["GET /v1/acl/roles", "ID"],
  ACCESSOR: ["GET /v1/acl/tokens", "AccessorID"],
};

/** Short, because the user's shell blocks while completions are fetched. */
const TIMEOUT_MS = 2_000;

/** Prints the completions for the last word of a command line, one per line. */
export async function complete(line: string): Promise<number> {
  const words = line.split(/\s+/).slice(1);
  // Shells complete only the value of `-name=value`.
  const [, name, value] = /^(--?[\w-]+)=(.*)$/.exec(words.at(-1) ?? "") ?? [];
  const last = value ?? words.at(-1) ?? "";
  const before = [...words.slice(0, -1), ...(name === undefined ? [] : [name])];
  const found = findCommand(before);
  // Without an agent, or after a mistake earlier in the line, there is nothing to offer.
  const candidates =
    found === undefined
      ? nextWords(before)
      : await forCommand(await found.load(), found.rest, last, name !== undefined).catch(() => []);
  const fitting = [...new Set(candidates)].filter((it) => it.startsWith(last)).sort();
  process.stdout.write(fitting.map((it) => `${it}\n`).join(""));
  return 0;
}

async function forCommand(command: Command, args: CommandLine, last: string, isInline: boolean): Promise<string[]> {
  const subcommands = subcommandsOf(command);
  if (subcommands.size > 0) {
    const [first, ...rest] = args;
    if (first === undefined) return [...subcommands.keys()];
    const subcommand = subcommands.get(first);
    return subcommand === undefined ? [] : await forCommand(subcommand, rest, last, isInline);
  }
  const flags = new Map(Object.entries(command.flags));
  const open = flags.get(/^--?([\w-]+)$/.exec(args.at(-1) ?? "")?.[1] ?? "");
  if (open?.isBoolean === false) return await namesFor(open.suffix.trim(), args.slice(0, -1), last);
  if (isInline) return open === undefined ? [] : ["true", "false"];
  if (last.startsWith("-")) return [...flags.keys()].map((name) => `-${name}`);
  return await namesFor(placeholderAfter(command, args), args, last);
}

/** The placeholder in the command's usage, such as JOB, for the positional argument that follows `args`. */
function placeholderAfter({ usage, flags }: Command, args: CommandLine): string {
  const [given, names] = readArguments(args, flags);
  const placeholders = /\[options\] (.*)/.exec(usage)?.[1]?.split(" ") ?? [];
  const isRepeated = placeholders.at(-1)?.startsWith("…") && names.length >= placeholders.length - 1;
  const [placeholder = ""] = /[A-Z]+/.exec(placeholders.at(isRepeated ? -2 : names.length) ?? "") ?? [];
  if (placeholder === "ALLOC" && given.job === true) return "JOB";
  return placeholder === "PATH" && usage.startsWith("var ") ? "VARIABLE" : placeholder;
}

/** Fetches a placeholder's possible values from the agent, region and namespace that `args` select. */
async function namesFor(placeholder: string, args: CommandLine, prefix: string): Promise<string[]> {
  if (/^[a-z-]+(\|[a-z-]+)+$/.test(placeholder)) return placeholder.split("|");
  const api = connect(readArguments(args, AGENT_FLAGS, { keepUnknown: true })[0]).with({ timeoutMs: TIMEOUT_MS });
  if (placeholder === "REGION") return [...(await api.call("GET /v1/regions", { region: "" }))];
  const [list, field] = NAMES[placeholder] ?? [];
  if (list === undefined || field === undefined) return [];
  const items: readonly object[] = await api.call(list, { query: { prefix } });
  return items.map((item) => String(Reflect.get(item, field)));
}
