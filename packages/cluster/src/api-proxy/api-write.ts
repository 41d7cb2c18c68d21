// The proxy's record of a client's write. Records may be stored, so they omit tokens and payloads.
import { createHash, type Hash } from "node:crypto";
import { unzipSync } from "node:zlib";
import type { Head } from "./http-messages.ts";

/** The names, IDs and indexes in a JSON body. Empty if the body is large, or not a JSON object. */
export type BodySummary = Readonly<Record<string, unknown>>;

export interface ApiWrite {
  /** The agent that received the write, such as `eu/server-1`. */
  readonly part: string;
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly idempotencyKey: string | undefined;
  /** SHA-256 of the request's body, in hex. */
  readonly bodyDigest: string;
  readonly request: BodySummary;
  /** Undefined: the agent never responded, so the write may or may not have taken effect. */
  readonly status: number | undefined;
  /** `X-Nomad-Index`, or 0. */
  readonly index: number;
  readonly response: BodySummary;
  /** Whether the whole response was sent to a client that was still connected. */
  readonly delivered: boolean;
  /** Milliseconds since the epoch, for comparing with the region's times. */
  readonly sentAt: number;
  /** On the proxy's monotonic clock. */
  readonly start: number;
  readonly end: number;
}

const BODY_MAX = 1024 * 1024;
/** The body fields that a summary keeps. Case-insensitive, like the API. */
const FIELDS =
  /^(Name|Type|Path|Namespace|Region|IdempotencyToken|(Job|Eval|DispatchedJob|Accessor|QueuedWrite)?ID|\w*Index)$/i;
const SECRET_PARAMETER = /(?<!idempotency_)token|secret/i;
/** Endpoints that are called with PUT or POST but change nothing, so they do not count as writes. */
const QUERIES = /^\/v1\/(jobs\/(parse|statuses)|validate\/job|search(\/fuzzy)?|job\/[^?]+\/plan)(\?|$)/;

export function isWrite({ words: [method = "", url = ""] }: Head): boolean {
  return method === "DELETE" || (["PUT", "POST", "PATCH"].includes(method) && !QUERIES.test(url));
}

/** Records one write's request and response as they pass through the proxy. */
export class WriteRecorder {
  readonly #agent: string;
  readonly #head: Head;
  readonly #sentAt = Date.now();
  readonly #start = performance.now();
  readonly #hash: Hash = createHash("sha256");
  readonly #request = new SmallBody();
  readonly #response = new SmallBody();

  constructor(agent: string, head: Head) {
    this.#agent = agent;
    this.#head = head;
  }

  addRequest(bytes: Buffer): void {
    this.#hash.update(bytes);
    this.#request.add(bytes);
  }

  addResponse(bytes: Buffer): void {
    this.#response.add(bytes);
  }

  finish(response: Head | undefined, delivered: boolean): ApiWrite {
    const [method = "", url = ""] = this.#head.words;
    return {
      part: this.#agent,
      method,
      url: withoutSecrets(url),
      idempotencyKey: this.#head.headers.get("idempotency-key"),
      // The hash is copied, because an agent may respond while the body is still arriving.
      bodyDigest: this.#hash.copy().digest("hex"),
      request: this.#request.summary(this.#head),
      status: response && Number(response.words[1]),
      index: Number(response?.headers.get("x-nomad-index") ?? 0),
      response: this.#response.summary(response),
      delivered,
      sentAt: this.#sentAt,
      start: this.#start,
      end: performance.now(),
    };
  }
}

class SmallBody {
  readonly #chunks: Buffer[] = [];
  #length = 0;

  add(bytes: Buffer): void {
    this.#length += bytes.length;
    if (this.#length <= BODY_MAX) this.#chunks.push(bytes);
  }

  summary(head: Head | undefined): BodySummary {
    const bytes = Buffer.concat(this.#chunks);
    try {
      const text = head?.headers.has("content-encoding") ? unzipSync(bytes, { maxOutputLength: BODY_MAX }) : bytes;
      const body = JSON.parse(String(text));
      const job = field(body, "job");
      return job ? { ...publicFields(body), Job: jobSummary(job) } : publicFields(body);
    } catch {
      return {};
    }
  }
}

function jobSummary(job: object): BodySummary {
  const regions = field(field(job, "multiregion"), "regions");
  const names = Array.isArray(regions) ? regions.map((region) => field(region, "name")) : [];
  return { ...publicFields(job), ...(names.length > 0 && { Regions: names }) };
}

/** Looks up a field case-insensitively, as the API does. */
export function field(value: unknown, name: string): unknown {
  return Object.entries(value ?? {}).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
}

function publicFields(body: object): BodySummary {
  return Object.fromEntries(
    Object.entries(body).filter(([key, value]) => FIELDS.test(key) && typeof value !== "object"),
  );
}

function withoutSecrets(url: string): string {
  const [path = ""] = url.split("?", 1);
  const kept = [...new URLSearchParams(url.slice(path.length))].filter(([name]) => !SECRET_PARAMETER.test(name));
  return kept.length === 0 ? path : `${path}?${new URLSearchParams(kept)}`;
}
