// Turns requests seen by the API proxy into entries of the ledger. Only jobs and variables count, since they can be
// read back.
import { type ApiWrite, field } from "../api-proxy/api-write.ts";
import type { NewEntry } from "./entries.ts";

const JOB_PATH =
  /^\/v1\/(?:jobs|job\/(.+?)(?:\/(dispatch(?:\/payload)?|revert|scale|evaluate|periodic\/force|plan|stable|tag))?)$/;
/** The suffixes of `JOB_PATH` that the ledger records. The others do not change the job's modify index. */
const JOB_VERBS = ["", "dispatch", "dispatch/payload", "revert", "scale"];

type Change = Pick<NewEntry, "kind" | "name" | "namespace" | "index" | "deletes" | "isCollectable">;

export interface UserWrite {
  /** The region in which the write takes effect. */
  readonly region: string;
  /** The write itself, if it was acknowledged. */
  readonly entry?: NewEntry;
  /**
   * Unacknowledged deletions that may have happened: the outcome is unknown, or a global purge went to other regions.
   */
  readonly possibleDeletions: readonly NewEntry[];
  /** Identical for all repetitions of a request, whichever server receives them. */
  readonly fingerprint: string;
  readonly isDispatch: boolean;
  readonly isRestore: boolean;
  /** The write may or may not have taken effect: the server returned a 5xx, or no response. */
  readonly isOutcomeUnknown: boolean;
}

/** Describes a write request that the API proxy has seen. Returns undefined if its region cannot be determined. */
export function readUserWrite(write: ApiWrite, regions: readonly string[]): UserWrite | undefined {
  const { method, status } = write;
  const [rawPath = ""] = write.url.split("?", 1);
  const [path, query] = [decode(rawPath), new URLSearchParams(write.url.slice(rawPath.length))];
  const [origin = ""] = write.part.split("/");
  const region = regionOf(write, query, origin, regions);
  if (region === undefined) return undefined;
  const change = path.startsWith("/v1/var/") ? variableChange(write, path, query) : jobChange(write, path, query);
  const isOutcomeUnknown = status === undefined || status >= 500;
  const queue = status === 202 ? { region: origin, id: text(write.response, "QueuedWriteID") } : undefined;
  const isAccepted = status !== undefined && status < 300;
  const isAcknowledged = change !== undefined && isAccepted && (change.index > 0 || queue !== undefined);
  const reached = isOn(query.get("global")) ? regions : [region];
  const unsure = isOutcomeUnknown ? reached : reached.filter((name) => isAccepted && name !== region);
  return {
    region,
    ...(isAcknowledged && { entry: { ...change, region, count: 1, queue } }),
    possibleDeletions: change?.deletes ? unsure.map((name) => ({ ...change, region: name, count: 0, index: 0 })) : [],
    fingerprint: [method, region, change?.namespace, path, query.get("idempotency_token"), write.bodyDigest].join(" "),
    isDispatch: JOB_PATH.exec(path)?.[2]?.startsWith("dispatch") === true,
    isRestore: path === "/v1/operator/snapshot" && (isAccepted || isOutcomeUnknown),
    isOutcomeUnknown,
  };
}

/** Finds the write's region with the API's precedence: the URL, then the body, then the job in the body. */
function regionOf(
  write: ApiWrite,
  query: URLSearchParams,
  origin: string,
  known: readonly string[],
): string | undefined {
  const body = optionsOf(write);
  const job = field(body, "Job");
  const requested = query.get("region") || text(body, "Region");
  const multiregion = field(job, "Regions");
  if (requested === "" && Array.isArray(multiregion) && multiregion.length > 0) {
    return multiregion.includes(origin) ? origin : undefined;
  }
  const name = requested || text(job, "Region") || origin;
  if (known.includes(name)) return name;
  return name === "global" ? origin : undefined;
}

/** The request body, or `{}` for a variable or a raw dispatch payload, whose body cannot select a region. */
function optionsOf({ url, request }: ApiWrite): unknown {
  return /^\/v1\/var\/|\/dispatch\/payload(\?|$)/.test(url) ? {} : request;
}

function variableChange({ method, response, index }: ApiWrite, path: string, query: URLSearchParams): Change {
  const namespace = text(response, "Namespace") || query.get("namespace") || "default";
  return { kind: "variable", namespace, name: path.slice("/v1/var/".length), index, deletes: method === "DELETE" };
}

function jobChange(write: ApiWrite, path: string, query: URLSearchParams): Change | undefined {
  const [matched, id, verb = ""] = JOB_PATH.exec(path) ?? [];
  if (matched === undefined || !JOB_VERBS.includes(verb)) return undefined;
  const body = optionsOf(write);
  const job = field(body, "Job");
  const isStop = write.method === "DELETE";
  // Skip a registration whose body was too large for the proxy to parse: it may name another region or namespace.
  if (verb === "" && !isStop && job === undefined) return undefined;
  const child = text(write.response, "DispatchedJobID");
  return {
    kind: "job",
    namespace: query.get("namespace") || text(body, "Namespace") || text(job, "Namespace") || "default",
    name: child || id || text(job, "ID"),
    index: Number(write.response[child === "" ? "JobModifyIndex" : "JobCreateIndex"] ?? 0),
    deletes: isStop && isOn(query.get("purge")),
    isCollectable: isStop || field(job, "Stop") === true || child !== "" || text(job, "Type").endsWith("batch"),
  };
}

function text(object: unknown, name: string): string {
  return String(field(object, name) ?? "");
}

function isOn(flag: string | null): boolean {
  return /^(1|t|true)$/i.test(flag ?? "");
}

function decode(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
