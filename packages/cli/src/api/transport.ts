import type { RequestOptions } from "node:https";
import {
  copiedRegions,
  lastContactMs,
  missingRegions,
  nextToken,
  nodeTransport,
  type Transport,
} from "@steppe/api-client";
import { formatSpan } from "../output/time.ts";

/** Names the agent in errors. Notes about incomplete lists go to standard error, so that scripts can parse the list. */
export function agentTransport(address: string, options: RequestOptions): Transport {
  const send = nodeTransport(options);
  // A command makes many requests, and names missing and copied regions once.
  let reported = "";
  let reportedCopies = "";
  return async (request) => {
    const response = await send(request).catch((cause: Error) => {
      if (cause === request.upload?.errored) throw cause;
      throw new Error(`cannot reach the agent at ${address}: ${cause.message}`, { cause });
    });
    if (response.status >= 400) return response;
    const missing = missingRegions(response).join(", ");
    if (missing !== "" && missing !== reported) {
      process.stderr.write(`No answer of region ${missing}\n`);
      reported = missing;
    }
    const copied = copiedRegions(response).join(", ");
    if (copied !== "" && copied !== reportedCopies) {
      process.stderr.write(`Region ${copied} is read from a copy, ${formatSpan(lastContactMs(response) / 1000)} old\n`);
      reportedCopies = copied;
    }
    if (nextToken(response) !== "") process.stderr.write(`Next page token: ${nextToken(response)}\n`);
    return response;
  };
}
