// Sends a request to one agent after another, until one gives a final answer.
//
// 1. A request that had no effect is sent again: a read, or a write that was not sent or that an agent declined.
// 2. A write of unknown outcome is sent again only if Steppe deduplicates it, both the agent that may have applied it and
//    the next are Steppe's, and the region still remembers its key. Otherwise it fails with `outcome-unknown`.
// 3. A request that names no region stays in the region of the first agent that answered.
//
// An agent that has died cannot say what it was, so each agent is identified before the first request that depends on it.
import type { ByteStream } from "../gen/operations.ts";
import { ApiError, errorOf } from "./errors.ts";
import { answeringRegion, readChunks, readText } from "./http.ts";
import { sleep } from "./sleep.ts";
import type { HttpRequest, HttpResponse, Transport } from "./transport.ts";
import { isStreamed, wasNotSent } from "./transports.ts";

export interface Agent {
  readonly address: string;
  /** Takes a path as the URL. */
  readonly send: Transport;
}

const SILENCE_MS = 30_000;
/** Half of the time for which a region remembers a key. */
const KEY_LIFETIME_MS = 5 * 60_000;
const PAUSE_MS = { first: 50, longest: 1_000 };

/** How Nomad reports that a request between its servers broke off. */
const BROKEN_RPC = /^(rpc error: |leadership lost|node is not the leader|no servers$|eval broker disabled)/;
const NOT_AN_OUTAGE = /^(rpc error: )+(?!.*(EOF|connection|stream closed|session shutdown|leader|no servers))/s;

/** An attempt after which another agent, or a later attempt, may succeed. */
interface Setback {
  readonly error: ApiError;
  readonly mayHaveApplied: boolean;
}

export class Failover {
  readonly #agents: readonly Agent[];
  readonly #retryForMs: number;
  /** The region of each agent that has been identified. Empty if the agent does not say, and so is not known to be Steppe. */
  readonly #regions = new Map<Agent, string>();
  #homeRegion = "";
  #current = 0;
  #hasAnswered = false;

  constructor(agents: readonly Agent[], retryForMs: number) {
    this.#agents = agents;
    this.#retryForMs = retryForMs;
  }

  readonly send: Transport = async (given) => {
    const { effect = "once", signal, body } = given;
    const headers = normalized(given.headers);
    if (effect === "deduplicated") headers["idempotency-key"] ||= randomKey();
    const key = effect === "deduplicated" ? headers["idempotency-key"] : undefined;
    const request = { ...given, headers };
    const [first, startedAt, count] = [this.#current, Date.now(), this.#agents.length];
    const errors = new Map<Agent, ApiError>();
    let unknown: ApiError | undefined;
    let giveUpAt: number | undefined;
    for (let attempt = 1; ; attempt++) {
      const position = (first + attempt - 1) % count;
      const agent = this.#agents[position] as Agent;
      const region = await this.#identify(agent, request);
      const sentAt = Date.now();
      const result =
        typeof region === "string"
          ? (this.#refusal(agent, region, request, unknown) ?? (await this.#attempt(agent, request, unknown)))
          : region;
      if ("status" in result) {
        this.#current = position;
        return result;
      }
      if (this.#current === position) this.#current = (position + 1) % count;
      errors.set(agent, result.error);
      if (result.mayHaveApplied && effect !== "read") {
        const isRepeatable = key !== undefined && region !== "";
        unknown = unknownOutcome(result.error, isRepeatable ? key : undefined);
        if (!isRepeatable) throw unknown;
      }
      // An agent that held a blocking query was working for that long.
      const heldMs = Date.now() - sentAt;
      const wasHeld = !request.isStream && result.mayHaveApplied && heldMs < (request.waitMs ?? 0);
      giveUpAt = giveUpAt === undefined ? Date.now() + this.#retryForMs : giveUpAt + (wasHeld ? heldMs : 0);
      const round = attempt / count;
      if (Number.isInteger(round)) {
        if (Date.now() >= giveUpAt || !this.#isWorthWaiting(errors)) throw unknown ?? summary(errors);
        await sleep(Math.min(PAUSE_MS.first * 2 ** round, PAUSE_MS.longest) * (0.5 + Math.random() / 2), signal);
      }
      if (unknown && Date.now() - startedAt > KEY_LIFETIME_MS) throw unknown;
      // The attempt may have consumed a part of the body.
      if (isStreamed(body) && typeof region === "string") throw unknown ?? result.error;
    }
  };

  /** Waiting does not mend a wrong address or a wrong region's name. */
  #isWorthWaiting(errors: ReadonlyMap<Agent, ApiError>): boolean {
    return this.#hasAnswered && ![...errors.values()].every(({ code }) => code === "no-path-to-region");
  }

  /** Resolves with the agent's region. */
  async #identify(
    agent: Agent,
    { effect, headers: given = {}, timeoutMs, signal }: HttpRequest,
  ): Promise<string | Setback> {
    const known = this.#regions.get(agent);
    if (known !== undefined || (this.#agents.length === 1 && effect !== "deduplicated")) return known ?? "";
    const { "idempotency-key": _, ...headers } = given;
    const probe = { method: "GET", url: "/v1/status/leader?stale", body: undefined, headers, timeoutMs, signal };
    const result = await this.#attempt(agent, probe, undefined);
    if (!("status" in result)) return { ...result, mayHaveApplied: false };
    const region = answeringRegion(result);
    if (result.status === 200) this.#regions.set(agent, region);
    this.#homeRegion ||= region;
    return region;
  }

  /** Rules 2 and 3. */
  #refusal(
    { address }: Agent,
    region: string,
    { url }: HttpRequest,
    unknown: ApiError | undefined,
  ): Setback | undefined {
    const refused = (why: string): Setback => ({ error: new ApiError(0, `${address}: ${why}`), mayHaveApplied: false });
    if (region === "") return unknown && refused("the agent would not recognize a repeated write");
    if (region === this.#homeRegion || /[?&]region=/.test(url)) return undefined;
    return refused(`the agent is in region "${region}", not "${this.#homeRegion}"; name a region to use it`);
  }

  async #attempt(agent: Agent, request: HttpRequest, unknown: ApiError | undefined): Promise<HttpResponse | Setback> {
    try {
      const response = await sendWatched(agent, request, () => this.#lose(agent));
      this.#hasAnswered = true;
      if (request.isStream && response.status < 300) return response;
      // A connection that breaks within the body is a failed attempt too.
      const chunks = await readChunks(response.body);
      const error = response.status < 300 ? undefined : errorOf(response, await readText(replay(chunks)));
      return (error && setbackOf(error, unknown)) ?? { ...response, body: replay(chunks) };
    } catch (cause) {
      request.signal?.throwIfAborted();
      this.#regions.delete(agent);
      // The error for a name with several addresses, such as `localhost`, has only a code.
      const { message, code } = cause as Error & { readonly code?: string };
      const error = new ApiError(0, `${agent.address}: ${message || code}`, { cause });
      return { error, mayHaveApplied: !wasNotSent(cause) };
    }
  }

  /** After a stream has broken, the next request starts at another agent. */
  #lose(agent: Agent): void {
    if (this.#agents[this.#current] === agent) this.#current = (this.#current + 1) % this.#agents.length;
  }
}

/** Names become lower case. A header that cannot be sent is the caller's mistake, and no failure of an agent. */
function normalized(headers: HttpRequest["headers"] = {}): Record<string, string> {
  const entries = Object.entries(headers).map(([name, value]) => {
    // The value may be a secret.
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || /[^\t\x20-\x7e\x80-\xff]/.test(value))
      throw new TypeError(`the header ${JSON.stringify(name)} has a character that HTTP does not allow`);
    return [name.toLowerCase(), value];
  });
  return Object.fromEntries(entries);
}

/** Undefined if the error is the request's final answer. */
function setbackOf(error: ApiError, unknown: ApiError | undefined): Setback | undefined {
  const { code, status, message, body } = error;
  // A 429 with JSON is a health report; the other is the limit on connections.
  const wasDeclined = ["no-quorum", "no-leader", "no-path-to-region"].includes(code) || (status === 429 && !body);
  // These answers to a repeat say nothing about the first attempt.
  const isBesideThePoint = unknown !== undefined && ["permission-denied", "too-large", "internal"].includes(code);
  if (wasDeclined || isBesideThePoint) return { error, mayHaveApplied: false };
  // Above 500, a proxy has lost its agent.
  const isOutage =
    code === "server-error" && (status > 500 || (BROKEN_RPC.test(message) && !NOT_AN_OUTAGE.test(message)));
  return isOutage || code === "outcome-unknown" || code === "timeout" ? { error, mayHaveApplied: true } : undefined;
}

function unknownOutcome(cause: ApiError, idempotencyKey: string | undefined): ApiError {
  const text = cause.code === "outcome-unknown" ? cause.message : `the write may have been applied: ${cause.message}`;
  return new ApiError(cause.status, text, { code: "outcome-unknown", cause, idempotencyKey });
}

/** An agent's own answer says more than a failed connection. */
function summary(byAgent: ReadonlyMap<Agent, ApiError>): ApiError {
  const errors = [...byAgent.values()];
  const text = `no agent is available: ${errors.map(({ message }) => message).join("; ")}`;
  return errors.find(({ status }) => status !== 0) ?? new ApiError(0, text, { cause: errors.at(-1)?.cause });
}

/** Ends the request if the agent stays silent for too long, before the headers or between two chunks of the body. */
async function sendWatched({ address, send }: Agent, request: HttpRequest, onBreak: () => void): Promise<HttpResponse> {
  const { timeoutMs = SILENCE_MS, waitMs = 0, signal } = request;
  const limitMs = timeoutMs + waitMs;
  // `AbortSignal.any` would leave a reference in the caller's signal for each request.
  const controller = new AbortController();
  const abort = (): void => controller.abort(signal?.reason);
  const release = (): void => signal?.removeEventListener("abort", abort);
  const giveUp = (): void => controller.abort(new Error(`no response in ${limitMs / 1000} s`));
  let timer: ReturnType<typeof setTimeout> | undefined;
  function restartTimer(): void {
    clearTimeout(timer);
    if (limitMs < 2 ** 31) timer = setTimeout(giveUp, limitMs);
  }
  /** An agent that takes the next chunk of an upload is not silent. */
  async function* uploaded(body: ByteStream): ByteStream {
    for await (const chunk of body) {
      if (timer !== undefined) restartTimer();
      yield chunk;
    }
  }
  async function watched<T>(waiting: Promise<T>): Promise<T> {
    restartTimer();
    try {
      return await waiting;
    } catch (error) {
      release();
      throw controller.signal.aborted ? controller.signal.reason : error;
    } finally {
      clearTimeout(timer);
      timer = undefined;
    }
  }
  async function* chunksOf(body: ByteStream): ByteStream {
    const chunks = body[Symbol.asyncIterator]();
    try {
      for (let next = await watched(chunks.next()); !next.done; next = await watched(chunks.next())) yield next.value;
    } catch (cause) {
      signal?.throwIfAborted();
      if (!request.isStream) throw cause;
      onBreak();
      throw new ApiError(0, `${address}: the stream broke off: ${(cause as Error).message}`, { cause });
    } finally {
      release();
      await chunks.return?.();
    }
  }
  signal?.throwIfAborted();
  signal?.addEventListener("abort", abort);
  const body = isStreamed(request.body) ? uploaded(request.body) : request.body;
  const response = await watched(send({ ...request, body, timeoutMs: undefined, signal: controller.signal }));
  return { ...response, body: chunksOf(response.body) };
}

async function* replay(chunks: readonly Uint8Array[]): ByteStream {
  yield* chunks;
}

/** `crypto.randomUUID` is missing on pages that are not served over TLS. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (it) => it.toString(16).padStart(8, "0")).join("");
}
