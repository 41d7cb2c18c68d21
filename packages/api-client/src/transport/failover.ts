// Sends a request to one agent after another, until one gives a final answer.
//
// 1. A request that had no effect is sent again: a read, or a write that was not sent or that an agent declined.
// 2. A write of unknown outcome is sent again only if Steppe deduplicates it, both the agent that may have applied it and
//    the next are Steppe's, and the region still remembers its key. Otherwise it fails with `outcome-unknown`.
// 3. A request that names no region stays in the region of the first agent that answered.
// 4. The pause between two rounds is at least what a `Retry-After` asks for. If that is beyond `retryForMs`, it gives up.
import type { ByteStream } from "../../gen/operations.ts";
import { AgentRegions } from "./agent-regions.ts";
import { ApiError, errorOf } from "./errors.ts";
import { headersOf, KEY_HEADER } from "./headers.ts";
import { readChunks, readText } from "./http.ts";
import { retryAfterMs } from "./overload.ts";
import { type Setback, setbackOf } from "./setback.ts";
import { sendWatched } from "./silence.ts";
import { sleep } from "./sleep.ts";
import type { Agent, HttpRequest, HttpResponse, Transport } from "./transport.ts";
import { isStreamed, wasNotSent } from "./transports.ts";

/** Half of the time for which a region remembers a key. */
const KEY_LIFETIME_MS = 5 * 60_000;
const PAUSE_MS = { first: 50, longest: 1_000 };

export class Failover {
  readonly #agents: readonly Agent[];
  readonly #retryForMs: number;
  readonly #regions: AgentRegions;
  #current = 0;
  #hasAnswered = false;

  constructor(agents: readonly Agent[], retryForMs: number) {
    this.#agents = agents;
    this.#retryForMs = retryForMs;
    this.#regions = new AgentRegions(agents, (agent, probe) => this.#attempt(agent, probe, undefined));
  }

  readonly send: Transport = async (given) => {
    const { effect = "once", signal, body } = given;
    const headers = headersOf(given);
    const key = effect === "deduplicated" ? headers[KEY_HEADER] : undefined;
    const request = { ...given, headers };
    const [first, startedAt, count] = [this.#current, performance.now(), this.#agents.length];
    const errors = new Map<Agent, ApiError>();
    let unknown: ApiError | undefined;
    let giveUpAt: number | undefined;
    let askedMs = 0;
    for (let attempt = 1; ; attempt++) {
      const position = (first + attempt - 1) % count;
      const agent = this.#agents[position] as Agent;
      const region = await this.#regions.identify(agent, request);
      const sentAt = performance.now();
      const result =
        typeof region === "string"
          ? (this.#regions.refusal(agent, region, request, unknown !== undefined) ??
            (await this.#attempt(agent, request, unknown)))
          : region;
      if ("status" in result) {
        this.#current = position;
        return result;
      }
      if (this.#current === position) this.#current = (position + 1) % count;
      errors.set(agent, result.error);
      askedMs = Math.max(askedMs, result.retryAfterMs ?? 0);
      if (result.mayHaveApplied && effect !== "read") {
        const isRepeatable = key !== undefined && region !== "";
        unknown = unknownOutcome(result.error, isRepeatable ? key : undefined);
        if (!isRepeatable) throw unknown;
      }
      // An agent that held a blocking query was working for that long.
      const heldMs = performance.now() - sentAt;
      const wasHeld = !request.isStream && result.mayHaveApplied && heldMs < (request.waitMs ?? 0);
      giveUpAt = giveUpAt === undefined ? performance.now() + this.#retryForMs : giveUpAt + (wasHeld ? heldMs : 0);
      const round = attempt / count;
      if (Number.isInteger(round)) {
        if (performance.now() + askedMs >= giveUpAt || !this.#isWorthWaiting(errors)) throw unknown ?? summary(errors);
        const backoffMs = Math.min(PAUSE_MS.first * 2 ** round, PAUSE_MS.longest) * (0.5 + Math.random() / 2);
        await sleep(Math.max(askedMs, backoffMs), signal);
        askedMs = 0;
      }
      if (unknown && performance.now() - startedAt > KEY_LIFETIME_MS) throw unknown;
      // The attempt may have consumed a part of the body.
      if (isStreamed(body) && typeof region === "string") throw unknown ?? result.error;
    }
  };

  /** Waiting does not mend a wrong address or a wrong region's name. */
  #isWorthWaiting(errors: ReadonlyMap<Agent, ApiError>): boolean {
    return this.#hasAnswered && ![...errors.values()].every(({ code }) => code === "no-path-to-region");
  }

  async #attempt(agent: Agent, request: HttpRequest, unknown: ApiError | undefined): Promise<HttpResponse | Setback> {
    try {
      const response = await sendWatched(agent, request, () => this.#lose(agent));
      this.#hasAnswered = true;
      if (request.isStream && response.status < 300) return response;
      // A connection that breaks within the body is a failed attempt too.
      const chunks = await readChunks(response.body);
      const error = response.status < 300 ? undefined : errorOf(response, await readText(replay(chunks)));
      const setback = error && setbackOf(error, unknown);
      return setback ? { ...setback, retryAfterMs: retryAfterMs(response) } : { ...response, body: replay(chunks) };
    } catch (cause) {
      request.signal?.throwIfAborted();
      this.#regions.forget(agent);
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

async function* replay(chunks: readonly Uint8Array[]): ByteStream {
  yield* chunks;
}
