// Sends a request to one agent after another, until one gives a final answer.
//
// 1. A request that had no effect is sent again: a read, or a write that was not sent or that an agent declined.
// 2. A write of unknown outcome is sent again only if Steppe deduplicates it, both the agent that may have applied it and
//    the next are Steppe's, and the region still remembers its key. Otherwise it fails with `outcome-unknown`.
// 3. A request that names no region stays in the region of the first agent that answered.
// 4. An agent without room is waited for, also if it says so by hanging up, as over its limit of connections.
// 5. The pause between two rounds is at least what a `Retry-After` asks for. If that is beyond `retryForMs`, it gives up.
import { AgentRegions } from "./agent-regions.ts";
import { ApiError, errorOf } from "./errors.ts";
import { headersOf, KEY_HEADER } from "./headers.ts";
import { bytesOf, readChunks, readText } from "./http.ts";
import { type Setback, setbackOf } from "./setback.ts";
import { sleep } from "./sleep.ts";
import type { Agent, HttpRequest, HttpResponse, Transport } from "./transport.ts";
import { isStreamed, wasNotSent, wasReset } from "./transports.ts";

/** Half of the time for which a region remembers a key. */
const KEY_LIFETIME_MS = 5 * 60_000;
const RETRY_FOR_MS = 30_000;
/** An address that hangs up, and has never answered, may be a full agent or a mistake in the TLS settings. */
const DOUBT_MS = 5_000;
const PAUSE_MS = { first: 50, longest: 1_000 };

export class Failover {
  readonly #agents: readonly Agent[];
  readonly #failsFast: boolean;
  readonly #regions: AgentRegions;
  #current = 0;
  #hasAnswered = false;

  constructor(agents: readonly Agent[], failsFast: boolean) {
    this.#agents = agents;
    this.#failsFast = failsFast;
    this.#regions = new AgentRegions(agents, (agent, probe) => this.#attempt(agent, probe, undefined));
  }

  readonly send: Transport = async (given) => {
    const { effect = "once", signal, body, retryForMs = this.#failsFast ? 0 : RETRY_FOR_MS } = given;
    const busyForMs =
      given.retryForMs ?? (this.#failsFast ? Math.min(given.timeoutMs ?? RETRY_FOR_MS, RETRY_FOR_MS) : retryForMs);
    // If a full agent hung up on a write, its outcome would be unknown. So the first request is a read.
    const isCareful = !this.#failsFast || retryForMs > 0 || (busyForMs > 0 && !this.#hasAnswered);
    const headers = headersOf(given);
    const key = effect === "deduplicated" ? headers[KEY_HEADER] : undefined;
    const request = { ...given, headers };
    const [first, startedAt, count] = [this.#current, performance.now(), this.#agents.length];
    const setbacks = new Map<Agent, Setback>();
    let unknown: ApiError | undefined;
    let failedAt: number | undefined;
    let askedMs = 0;
    for (let attempt = 1; ; attempt++) {
      const position = (first + attempt - 1) % count;
      const agent = this.#agents[position] as Agent;
      const region = await this.#regions.identify(agent, request, isCareful);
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
      setbacks.set(agent, result);
      askedMs = Math.max(askedMs, result.retryAfterMs ?? 0);
      if (result.mayHaveApplied && effect !== "read") {
        const isRepeatable = key !== undefined && region !== "";
        unknown = unknownOutcome(result.error, isRepeatable ? key : undefined);
        if (!isRepeatable) throw unknown;
      }
      // An agent that held a blocking query was working for that long.
      const heldMs = performance.now() - sentAt;
      const wasHeld = !request.isStream && result.mayHaveApplied && heldMs < (request.waitMs ?? 0);
      failedAt = failedAt === undefined ? performance.now() : failedAt + (wasHeld ? heldMs : 0);
      // The attempt may have consumed a part of the body.
      if (isStreamed(body) && typeof region === "string") return lastWord([result], unknown);
      const round = attempt / count;
      if (Number.isInteger(round)) {
        const all = [...setbacks.values()];
        // Waiting does not mend a wrong address or a wrong region's name.
        const isWrong = !this.#hasAnswered || all.every(({ error }) => error.code === "no-path-to-region");
        const roomMs = Math.min(busyForMs, Math.max(...all.map((it) => it.busyForMs ?? 0)));
        if (performance.now() + askedMs >= failedAt + Math.max(isWrong ? 0 : retryForMs, roomMs))
          return lastWord(all, unknown);
        const backoffMs = Math.min(PAUSE_MS.first * 2 ** round, PAUSE_MS.longest) * (0.5 + Math.random() / 2);
        await sleep(Math.max(askedMs, backoffMs), signal);
        askedMs = 0;
      }
      if (unknown && performance.now() - startedAt > KEY_LIFETIME_MS) throw unknown;
    }
  };

  async #attempt(agent: Agent, request: HttpRequest, unknown: ApiError | undefined): Promise<HttpResponse | Setback> {
    try {
      const response = await agent.send(request, () => this.#lose(agent));
      this.#hasAnswered = true;
      if (response.status < 300) return response;
      const chunks = await readChunks(response.body);
      const whole = { ...response, body: bytesOf(chunks) };
      const setback = setbackOf(errorOf(response, await readText(bytesOf(chunks))), unknown);
      // Up to half is added, so that a crowd does not return together.
      const retryAfterMs = (Number(response.headers["retry-after"]) || 0) * 1000 * (1 + Math.random() / 2);
      return setback ? { ...setback, response: whole, retryAfterMs } : whole;
    } catch (cause) {
      // A caller's deadline can be shorter than `timeoutMs`, and then nothing else tells that the agent hangs.
      if (request.signal?.aborted && !request.waitMs) this.#lose(agent);
      request.signal?.throwIfAborted();
      this.#regions.forget(agent);
      // The error for a name with several addresses, such as `localhost`, has only a code.
      const { message, code } = cause as Error & { readonly code?: string };
      const error = new ApiError(0, `${agent.address}: ${message || code}`, { cause });
      // Steppe closes an excess connection before the TLS handshake, and Nomad after it.
      const busyForMs = wasNotSent(cause) || this.#hasAnswered ? Number.POSITIVE_INFINITY : DOUBT_MS;
      return { error, mayHaveApplied: !wasNotSent(cause), ...(wasReset(cause) && { busyForMs }) };
    }
  }

  /** The next request starts at another agent. */
  #lose(agent: Agent): void {
    if (this.#agents[this.#current] === agent) this.#current = (this.#current + 1) % this.#agents.length;
  }
}

function unknownOutcome(cause: ApiError, idempotencyKey: string | undefined): ApiError {
  const text = cause.code === "outcome-unknown" ? cause.message : `the write may have been applied: ${cause.message}`;
  return new ApiError(cause.status, text, { code: "outcome-unknown", cause, idempotencyKey });
}

/** An agent's own answer says more than a failed connection. */
function lastWord(setbacks: readonly Setback[], unknown: ApiError | undefined): HttpResponse {
  const { response } = setbacks.find((it) => it.response) ?? {};
  if (response && !unknown) return response;
  const text = `no agent is available: ${setbacks.map(({ error }) => error.message).join("; ")}`;
  throw unknown ?? new ApiError(0, text, { cause: setbacks.at(-1)?.error.cause });
}
