// The `steppe cluster` subcommands that inject and undo faults. Their flags and help come from `OPERATIONS`.

import {
  type ClusterEvent,
  type ClusterStatus,
  callControls,
  type Fault,
  formatOperation,
  OPERATION_KINDS,
  OPERATIONS,
  type Operation,
  type OperationKind,
  parseOperation,
  VALUE_TYPES,
} from "@steppe/cluster";
import type { Command } from "../../command.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { helpRow } from "../../help.ts";
import { COMMON_FLAGS, verbArguments } from "./arguments.ts";
import { print } from "./print.ts";

/** A region of containers may take minutes to start on a small machine. */
const TIMEOUT_MS = 600_000;

const ABOUT_NAME =
  "NAME is a region (eu), one of its processes (eu/server-1, eu/worker-1, eu/leader), or a Compose service (db).";

export const OPERATIONS_HELP: string = [
  `  ${ABOUT_NAME}`,
  "  Each command below reports its effect on tasks, joined containers, scheduling, and writes to Steppe's own state.",
  ...[...Map.groupBy(OPERATION_KINDS, (kind) => OPERATIONS[kind].group)].flatMap(([group, kinds]) => [
    "",
    `  ${group}:`,
    ...kinds.flatMap(helpOf),
  ]),
].join("\n");

export const VERBS: Readonly<Record<string, Command>> = Object.fromEntries(
  OPERATION_KINDS.map((kind) => [kind, verbOf(kind)]),
);

/** The flags are declared for help and completion; `parseOperation` reads them. */
function verbOf(kind: OperationKind): Command {
  const { parameters, summary } = OPERATIONS[kind];
  const positional = placeholdersOf(kind);
  const own = parameters.flatMap(({ flag: name, type, help }) =>
    name === undefined
      ? []
      : [[name, type === "switch" ? flag.switch(help) : flag.text(VALUE_TYPES[type].placeholder, help)]],
  );
  return {
    usage: ["cluster", kind, "[options]", ...positional].join(" "),
    description: positional.includes("NAME") ? `${summary}\n\n${ABOUT_NAME}` : summary,
    flags: { ...Object.fromEntries(own), ...COMMON_FLAGS },
    run: (args) => runOperation(kind, args),
  };
}

async function runOperation(verb: string, args: readonly string[]): Promise<number> {
  const { folder, flags, names } = verbArguments(args);
  const operation = readVerb(verb, verb === "undo" && names.length === 0 ? [await onlyFault(folder)] : names);
  if (process.stderr.isTTY) process.stderr.write(`${formatOperation(operation)}: observing the effect …\n`);
  const body = await callControls<ClusterEvent>(folder, "POST", "/v1/operations", {
    body: operation,
    timeoutMs: TIMEOUT_MS,
  });
  const { lines, briefLines = lines, fault } = body;
  if (flags.json) return print(flags, body, []);
  const next =
    fault === undefined
      ? remainingFaults(await currentStatus(folder))
      : [...(await otherAddress(folder, fault)), `Undo this fault with \`steppe cluster undo ${fault.id}\`.`];
  return print(flags, body, [...(process.stdout.isTTY ? briefLines : lines), ...next]);
}

function currentStatus(folder: string): Promise<ClusterStatus> {
  return callControls<ClusterStatus>(folder, "GET", "/v1/cluster?leaders=false");
}

/** The ID of the only active fault. Rejects with a list of the faults if there are several. */
async function onlyFault(folder: string): Promise<string> {
  const { faults = [] } = await currentStatus(folder);
  const [only, another] = faults;
  if (only === undefined) throw new Error("there is no active fault to undo");
  if (another === undefined) return String(only.id);
  const commands = faults.map(({ id, operation }) => `  steppe cluster undo ${id}    # ${formatOperation(operation)}`);
  throw new Error(`${faults.length} faults are active; name the one to undo:\n${commands.join("\n")}`);
}

function remainingFaults({ faults = [] }: ClusterStatus): string[] {
  return faults.map(
    ({ id, operation }) => `Still active: ${formatOperation(operation)}. Undo it with \`steppe cluster undo ${id}\`.`,
  );
}

/**
 * Suggests another server if the fault took down the server in use: the one in NOMAD_ADDR, or else the cluster's first
 * server.
 */
async function otherAddress(folder: string, { operation, parts }: Fault): Promise<string[]> {
  if (OPERATIONS[operation.kind].scope !== "processes") return [];
  const { regions } = await currentStatus(folder);
  const servers = regions.flatMap((it) => it.parts).filter(({ role }) => role === "server");
  const used = servers.find(({ http }) => http === process.env.NOMAD_ADDR) ?? servers[0];
  const other = servers.find(({ state }) => state === "running");
  if (used === undefined || other === undefined || !parts.includes(used.id) || used.state === "running") return [];
  return [`${used.http} does not respond now. To use ${other.id}: export NOMAD_ADDR=${other.http}`];
}

function readVerb(verb: string, words: readonly string[]): Operation {
  try {
    return parseOperation([verb, ...words]);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

function helpOf(kind: OperationKind): string[] {
  const { parameters, summary } = OPERATIONS[kind];
  const flags = parameters.flatMap(({ flag, type, help }) =>
    flag === undefined ? [] : [helpRow(`    -${flag} ${VALUE_TYPES[type].placeholder}`, help)],
  );
  return [helpRow(`  ${[kind, ...placeholdersOf(kind)].join(" ")}`, summary), ...flags];
}

function placeholdersOf(kind: OperationKind): string[] {
  if (kind === "undo") return ["[ID]"];
  return OPERATIONS[kind].parameters.flatMap(({ flag, type }) =>
    flag === undefined ? VALUE_TYPES[type].placeholder : [],
  );
}
