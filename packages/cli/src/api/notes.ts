// What a command tells its user about a connection and its responses.
import { Readable } from "node:stream";
import {
  ApiError,
  copiedRegions,
  type Login,
  lastContactMs,
  missingRegions,
  nextToken,
  parseAddress,
  type Transport,
} from "@steppe/api-client";
import { formatSpan } from "../output/time.ts";
import { isSetUpHere } from "../set-up-here.ts";

/** Error codes that mean that no agent is at the address: a closed port, a missing Unix socket, an unknown host. */
const NOBODY_THERE = ["ECONNREFUSED", "ENOENT", "ENOTFOUND"];
/** Error codes for an agent's certificate whose authority is unknown, with and without that authority in the chain. */
const UNTRUSTED = ["SELF_SIGNED_CERT_IN_CHAIN", "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "DEPTH_ZERO_SELF_SIGNED_CERT"];
const LOG_IN_FIRST =
  "This machine's agent needs HTTPS and a token. Run `steppe login TOKEN`: `steppe init` on a server prints one.";
const LOG_IN_AGAIN =
  "If these servers are gone, log in again: `steppe init` on any server prints a token. For another agent, set NOMAD_ADDR.";

/**
 * Connection errors name the agent, and are no `ApiError`, which commands often ignore. Notes about a response (a missing region, a read replica's
 * age, a next page) go to standard error, so that scripts can parse standard output.
 */
export function explained(send: Transport, address: string, advice: string): Transport {
  return withNotes(send, async (error, cause) => {
    const next = async () => {
      if (NOBODY_THERE.includes(cause.code ?? ""))
        return `\n${(await localAdvice(address)) ?? `No agent listens there. ${advice}`}`;
      if (address.startsWith("http://127.0.0.1:4646") && isSetUpHere()) return `\n${LOG_IN_FIRST}`;
      if (error.code === "outcome-unknown") return "\nThe write may have been applied.";
      return tlsAdvice(address, cause);
    };
    // The error for a name with several addresses, such as `localhost`, has only a code.
    return `cannot reach the agent at ${address}: ${cause.message || cause.code}${await next()}`;
  });
}

/** Like `explained`, for all the servers of a login. */
export function explainedForLogin(send: Transport, { region, file, servers }: Login): Transport {
  const other = servers.find((it) => it.region !== region)?.region;
  const advice = other ? `${LOG_IN_AGAIN}\nOther regions may still answer: add -region ${other}.` : LOG_IN_AGAIN;
  return withNotes(send, async ({ code, message }) => {
    const next = code === "outcome-unknown" ? "" : `\n${advice}`;
    return `cannot reach region ${region} of your login (${file}): ${message}${next}`;
  });
}

type Describe = (error: ApiError, cause: NodeJS.ErrnoException) => Promise<string>;

function withNotes(send: Transport, describe: Describe): Transport {
  return async (request) => {
    const response = await send(request).catch(async (error: unknown) => {
      if (!(error instanceof ApiError) || error.status !== 0) throw error;
      const isUnknown = error.code === "outcome-unknown";
      const cause = ((isUnknown ? (error.cause as Error) : error).cause ?? error) as NodeJS.ErrnoException;
      if (request.body instanceof Readable && cause === request.body.errored) throw cause;
      throw new Error(await describe(error, cause), { cause });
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

function tlsAdvice(address: string, cause: NodeJS.ErrnoException): string {
  const { code = "" } = cause;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return nameAdvice(cause);
  if (UNTRUSTED.includes(code)) return "\nTo trust the agent's authority, pass -ca-cert FILE, or set NOMAD_CACERT.";
  if (code === "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED")
    return "\nThe agent requires a client certificate. Set NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY.";
  // An HTTPS listener closes a connection that sends plain HTTP.
  if (code === "ECONNRESET" && address.startsWith("http://")) return "\nIf the agent uses TLS, use https://.";
  return "";
}

/** Suggests the certificate's role name, which stays the same on every machine of that role. */
function nameAdvice({ cert }: Error & { cert?: { subjectaltname?: string } }): string {
  const [, name = "NAME"] =
    /DNS:((?:server|client)\.[\w.-]+\.(?:steppe|nomad))(?:,|$)/.exec(cert?.subjectaltname ?? "") ?? [];
  return `\nTo verify a name that the certificate has, pass -tls-server-name ${name}, or set NOMAD_TLS_SERVER_NAME.`;
}

/** Imports the cluster code lazily, for a fast start. Ignores failures, which must not hide the connection error. */
async function localAdvice(address: string): Promise<string | undefined> {
  const { hostname: host, port } = parseAddress(address) ?? {};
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
