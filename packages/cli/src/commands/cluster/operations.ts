// The verbs of `steppe cluster` that inject and undo faults. Their flags and help come from the table of operations.

import {
  type ClusterEvent,
  findControls,
  formatOperation,
  OPERATION_KINDS,
  OPERATIONS,
  type Operation,
  type OperationKind,
  parseOperation,
  request,
  VALUE_TYPES,
} from "@steppe/cluster";
import { UsageError } from "../../command-line.ts";
import { helpRow } from "../../help.ts";
import { verbArguments } from "./arguments.ts";
import { print } from "./print.ts";

/** A region of containers may take minutes to start on a small machine. */
const TIMEOUT_MS = 600_000;

export const OPERATIONS_HELP: string = [
  "  NAME is a region (eu) or one of its processes (eu/server-1, eu/worker-1, eu/client-1, eu/nats-1).",
  "  Each command below reports its effect on writes, leaders and tasks, and any acknowledged writes that were lost.",
  ...[...Map.groupBy(OPERATION_KINDS, (kind) => OPERATIONS[kind].group)].flatMap(([group, kinds]) => [
    "",
    `  ${group}:`,
    ...kinds.flatMap(helpOf),
  ]),
].join("\n");

export async function runOperation(verb: string, args: readonly string[]): Promise<number> {
  const { folder, flags, names } = verbArguments(args);
  const operation = readVerb(verb, names);
  const url = `${await findControls(folder)}/v1/operations`;
  if (process.stderr.isTTY) process.stderr.write(`${formatOperation(operation)}: observing the effect …\n`);
  const { status, body } = await request<ClusterEvent & { error: string }>("POST", url, operation, {
    timeoutMs: TIMEOUT_MS,
  });
  if (status !== 200) throw new Error(body.error);
  const { lines, fault } = body;
  return print(
    flags,
    body,
    fault === undefined ? lines : [...lines, `Undo this fault with \`steppe cluster undo ${fault.id}\`.`],
  );
}

function readVerb(verb: string, words: readonly string[]): Operation {
  if (verb === "") throw new UsageError("a subcommand is required");
  if (!Object.hasOwn(OPERATIONS, verb)) throw new UsageError(`unknown command ${JSON.stringify(verb)}`);
  try {
    return parseOperation([verb, ...words]);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

function helpOf(kind: OperationKind): string[] {
  const { parameters, summary } = OPERATIONS[kind];
  const positional = parameters
    .filter(({ flag }) => flag === undefined)
    .map(({ type }) => VALUE_TYPES[type].placeholder);
  const flags = parameters.flatMap(({ flag, type, help }) =>
    flag === undefined ? [] : [helpRow(`    -${flag} ${VALUE_TYPES[type].placeholder}`, help)],
  );
  return [helpRow(`  ${[kind, ...positional].join(" ")}`, summary), ...flags];
}
