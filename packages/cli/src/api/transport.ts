import type { RequestOptions } from "node:https";
import { missingRegions, nextToken, nodeTransport, type Transport } from "@steppe/api-client";

/** Names the agent in errors. Notes about incomplete lists go to standard error, so that scripts can parse the list. */
export function agentTransport(address: string, options: RequestOptions): Transport {
  const send = nodeTransport(options);
  // A command makes many requests, and names missing regions once.
  let reported = "";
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
    if (nextToken(response) !== "") process.stderr.write(`Next page token: ${nextToken(response)}\n`);
    return response;
  };
}
