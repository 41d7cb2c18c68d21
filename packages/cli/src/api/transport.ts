import type { RequestOptions } from "node:https";
import { Readable } from "node:stream";
import {
  copiedRegions,
  lastContactMs,
  missingRegions,
  nextToken,
  nodeTransport,
  type Transport,
  waitingOutOverload,
} from "@steppe/api-client";
import { formatSpan } from "../output/time.ts";

/** Error codes that mean that no agent is at the address: a closed port, a missing Unix socket, an unknown host. */
const NOBODY_THERE = ["ECONNREFUSED", "ENOENT", "ENOTFOUND"];

/**
 * An HTTP transport whose connection errors name the agent. Notes about a response (a missing region, a read replica's
 * age, a next page) go to standard error, so that scripts can parse standard output.
 */
export function agentTransport(address: string, options: RequestOptions, advice: string): Transport {
  const send = waitingOutOverload(nodeTransport(options));
  return async (request) => {
    const response = await send(request).catch(async (cause: NodeJS.ErrnoException) => {
      if (request.body instanceof Readable && cause === request.body.errored) throw cause;
      const next = NOBODY_THERE.includes(cause.code ?? "")
        ? `\n${(await localAdvice(options)) ?? `No agent listens there. ${advice}`}`
        : "";
      // The error for a name with several addresses, such as `localhost`, has only a code.
      throw new Error(`cannot reach the agent at ${address}: ${cause.message || cause.code}${next}`, { cause });
    });
    if (response.status >= 400) return response;
    const missing = missingRegions(response).join(", ");
    if (missing !== "") noteOnce(`No response from region ${missing}`);
    const copied = copiedRegions(response).join(", ");
    const age = formatSpan(lastContactMs(response) / 1000);
    if (copied !== "") noteOnce(`Region ${copied} is served from a read replica`, `, ${age} old`);
    if (nextToken(response) !== "") process.stderr.write(`Next page token: ${nextToken(response)}\n`);
    return response;
  };
}

/** Imports the cluster code lazily, for a fast start. Ignores failures, which must not hide the connection error. */
async function localAdvice({ host, port }: RequestOptions): Promise<string | undefined> {
  if (host !== "127.0.0.1" && host !== "localhost") return undefined;
  return await import("./local-cluster.ts").then((it) => it.adviceForPort(Number(port))).catch(() => undefined);
}

/**
 * Notes already printed. Global, because a command makes many requests, and `steppe status` creates two API clients.
 */
const noted = new Set<string>();

function noteOnce(text: string, detail = ""): void {
  if (!noted.has(text)) process.stderr.write(`${text}${detail}\n`);
  noted.add(text);
}
