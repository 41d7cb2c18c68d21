// The verbs of `steppe cluster` that inject and undo faults.
import { type ClusterEvent, findControls, type Operation, request } from "@steppe/cluster";
import { type Flags, UsageError } from "../../command-line.ts";
import { noWords, print } from "./common.ts";

export const OPERATIONS_HELP = `  kill NAME              End at once (SIGKILL). NAME is a part, eu/server-1, or a region, eu.
  stop NAME              End in order.
  restart NAME           Start again, on the data that are there.
  pause NAME             Let it stand still: connections stay open, nothing is answered.
  resume NAME
  cut NAME               Let no packet through between it and all others.
    -from NAME           Only between these two.
    -one-way             It is still heard, and hears nothing.
  slow NAME NAME         Make the link between two bad.
    -latency 80ms        Each way.
    -loss 5%             Of packets.
  heal                   Make all links good again.

  Each of these tells what clients noticed: who could not write, for how long, and what was lost.`;

export const OPERATION_FLAGS = {
  from: "text",
  "one-way": "switch",
  latency: "text",
  loss: "text",
} as const;

type OperationFlags = Flags<typeof OPERATION_FLAGS> & { readonly json: boolean };

export async function perform(
  folder: string,
  command: string,
  words: readonly string[],
  flags: OperationFlags,
): Promise<number> {
  const asked = operation(command, words, flags);
  const url = `${await findControls(folder)}/v1/operations`;
  const { status, body } = await request<ClusterEvent & { error: string }>("POST", url, asked, { timeoutMs: 180_000 });
  if (status !== 200) throw new Error(body.error);
  return print(flags, body, body.lines);
}

function operation(command: string, words: readonly string[], flags: OperationFlags): Operation {
  const [target = "", other = "", ...more] = words;
  const needs = (count: number) => {
    if (words.length < count)
      throw new UsageError(`${command} needs ${count === 1 ? "a name" : "two names"}, such as eu or eu/server-1`);
    noWords(count === 1 && other !== "" ? [other] : more);
  };
  switch (command) {
    case "kill":
    case "stop":
    case "restart":
    case "pause":
    case "resume":
      needs(1);
      return { kind: command, target };
    case "cut":
      needs(1);
      return { kind: command, target, ...(flags.from !== undefined && { from: flags.from }), oneWay: flags["one-way"] };
    case "slow":
      needs(2);
      return { kind: command, target, from: other, latencyMs: latency(flags.latency), loss: share(flags.loss) };
    case "heal":
      noWords(words);
      return { kind: command };
    case "":
      throw new UsageError("a command is needed");
    default:
      throw new UsageError(`no command ${JSON.stringify(command)}`);
  }
}

/** `80ms`, `1.5s` or milliseconds. */
function latency(text = "0"): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s)?$/.exec(text) ?? [];
  if (number === undefined) throw new UsageError(`-latency needs a time such as 80ms, got ${JSON.stringify(text)}`);
  return Number(number) * (unit === "s" ? 1000 : 1);
}

/** `5%` or `0.05`. */
function share(text = "0"): number {
  const [, number, percent] = /^(\d+(?:\.\d+)?)(%)?$/.exec(text) ?? [];
  const value = Number(number) / (percent === undefined ? 1 : 100);
  if (!(value <= 1)) throw new UsageError(`-loss needs a share such as 5%, got ${JSON.stringify(text)}`);
  return value;
}
