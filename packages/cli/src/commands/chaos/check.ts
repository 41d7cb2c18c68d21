import {
  checkSavedHistory,
  describeHistoryCheck,
  escapeInvisible,
  FIELDS,
  isModel,
  readFields,
  readSavedHistory,
  type Workload,
} from "@steppe/chaos";
import { command } from "../../command.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { durationOf } from "./flags.ts";
import { EXIT_CODES } from "./process.ts";

export const check = command({
  usage: "chaos check [options] FILE",
  description: `Check a history of operations against its data models. FILE is the history.jsonl of a chaos run's report, or
  JSON lines in that format from anywhere else, or a history of Jepsen in EDN or JSON. "-" is standard input.

    steppe chaos check out/history.jsonl
    steppe chaos check -model register recorded.jsonl
    steppe chaos check -model list-append -isolation snapshot history.edn

  Exit codes: 0 passed; 3 a model was violated; 1 the file is invalid, or too little in it could be checked.`,
  flags: {
    model: flag.text(
      "NAME",
      `The model of the keys that the file does not declare: ${FIELDS.workload.model[1].expected}.`,
    ),
    isolation: flag.text(
      "LEVEL",
      "For list-append: read-committed, snapshot, serializable or strict-serializable. Overrides the file's.",
    ),
    initial: flag.text("VALUE", "What a register holds before its first write, such as 0. Default: nothing."),
    "ignore-field": flag.list("NAME", "Read the history as if it lacked this field. May be repeated."),
    timeout: flag.text("1m", "How long to search for an order of one register's operations. Default: 1m."),
    "max-memory": flag.number("MB", "How much memory that search may take. Default: 256."),
    json: flag.switch("Print the result as JSON."),
  },
  async run({ flags, names: [file, extra] }) {
    try {
      const { model } = flags;
      if (file === undefined) throw new UsageError("expected a history file");
      if (extra !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(extra)}`);
      if (model !== undefined && !isModel(model))
        throw new UsageError(`-model must be ${FIELDS.workload.model[1].expected}, got ${JSON.stringify(model)}`);
      const errorFor = (name: string, problem: string): Error => new UsageError(`-${name} ${problem}`);
      const { isolation }: Partial<Workload> = readFields(
        { isolation: FIELDS.workload.isolation },
        () => flags.isolation,
        errorFor,
      );
      const limits = { timeoutMs: durationOf("timeout", flags.timeout), memoryMb: flags["max-memory"] };
      const history = await readSavedHistory(file, model, isolation, {
        initial: flags.initial === undefined ? undefined : initialOf(flags.initial),
        ignoredFields: flags["ignore-field"].map((it) => it.replace(/^:/, "")),
        onNote: (text) => process.stderr.write(`Note: ${text}\n`),
      });
      const result = checkSavedHistory(history, limits);
      const json = (): string => JSON.stringify(result, null, 2).split("\n").map(escapeInvisible).join("\n");
      process.stdout.write(`${flags.json ? json() : describeHistoryCheck(result)}\n`);
      return EXIT_CODES[result.verdict];
    } catch (error) {
      // A message may quote the file or its name, and a terminal acts on control characters.
      if (error instanceof Error) error.message = escapeInvisible(error.message);
      throw error;
    }
  },
});

/** Parses `-initial` as a number if possible, or else as a string. Double quotes force a string. */
function initialOf(text: string): string | number | bigint | undefined {
  if (text === "nil" || text === "null") return undefined;
  if (!/^-?\d+(\.\d+)?$/.test(text)) return text.replace(/^"(.*)"$/s, "$1");
  return text.includes(".") || Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text);
}
