// `-queue`: instead of failing, a write for an unreachable region is stored, and delivered when that region returns.
import { readText, type Transport } from "@steppe/api-client";
import type { Command, Declaration } from "../command.ts";
import { type Flags, type FlagTable, UsageError } from "../command-line.ts";
import { secondsOf } from "../duration.ts";
import { flag, section } from "../flag.ts";
import { print } from "../output/print.ts";
import { type Api, apiCommand } from "./connection.ts";

const QUEUE_FLAGS = section("Queue options", {
  queue: flag.text(
    "DURATION",
    "If the region is unreachable, queue the write for up to this long, such as 10m. Maximum: 24h.",
  ),
});

/** Thrown when a write is queued, so that the command does not continue as if the write had been applied. */
class Queued extends Error {}

/** An `apiCommand` whose write can be queued. */
export function queueableCommand<F extends FlagTable>(declaration: Declaration<F, { readonly api: Api }>): Command {
  return apiCommand({
    ...declaration,
    flags: { ...declaration.flags, ...QUEUE_FLAGS },
    run: (input) => declaration.run({ ...input, api: withQueue(input.api, input.flags) }).catch(reportQueued),
  });
}

/** For `catch`: returns the exit code for a queued write, and rethrows anything else. */
export function reportQueued(error: unknown): number {
  if (!(error instanceof Queued)) throw error;
  print(error.message);
  return 0;
}

function withQueue(api: Api, { queue }: Flags<typeof QUEUE_FLAGS>): Api {
  if (queue === undefined) return api;
  const seconds = secondsOf("queue", queue);
  if (seconds === 0 || seconds > 86_400)
    throw new UsageError(`-queue must be a duration greater than 0 and at most 24h, got "${queue}"`);
  const send = api.connection.transport;
  const transport: Transport = async (request) => {
    const response = await send(request);
    if (response.status === 202) {
      const { QueuedWriteID } = JSON.parse(await readText(response.body));
      throw new Queued(
        `Write queued, not applied yet: it waits up to ${queue} for the region to become reachable\nQueued Write ID: ${QueuedWriteID}`,
      );
    }
    // Commands look up an object before changing it. If the region is unreachable, repeat that lookup as a stale read,
    // which a read replica of the region can answer.
    const needsCopy = request.method === "GET" && response.status >= 500;
    return needsCopy ? await send({ ...request, url: `${request.url}&stale` }) : response;
  };
  return api.with({ transport, queue: `${seconds}s` });
}
