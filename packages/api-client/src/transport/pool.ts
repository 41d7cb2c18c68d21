// Bounds a client's connections to one agent, which by default allows 100 from an address.
//
// 1. Calls have places of their own, so nothing that lasts long keeps them waiting.
// 2. Streams have the other places, of which blocking queries take up to half. Further blocking queries poll.
// 3. A read that waits for news, and that a proxy cuts for its silence, goes on for the rest of its wait.
import { bytesOf, indexOf, readChunks } from "./http.ts";
import { SILENCE_MS, sendWatched } from "./silence.ts";
import { sleep } from "./sleep.ts";
import { Slots } from "./slots.ts";
import type { Agent, HttpRequest, HttpResponse } from "./transport.ts";
import { wasNotSent, wasReset } from "./transports.ts";

const CALLS = 32;
const POLL_MS = 1_000;
/** No proxy has a shorter idle timeout. */
const IDLE_MS = 1_000;
/** How long a refused place stays empty. An agent explains 10 refusals a second, and hangs up on the rest. */
const REST_MS = 4_000;

export class Pool implements Agent {
  readonly address: string;
  readonly #agent: Agent;
  readonly #calls = new Slots(CALLS);
  readonly #streams: Slots;
  /** The blocking queries among the streams. */
  #queries = 0;

  constructor(agent: Agent, maxStreams: number) {
    this.address = agent.address;
    this.#agent = agent;
    this.#streams = new Slots(maxStreams);
  }

  /** The response is complete, unless it is a stream. `onBreak` is called if that breaks. */
  async send(request: HttpRequest, onBreak?: () => void): Promise<HttpResponse> {
    const { waitMs = 0, isStream, effect, signal, url } = request;
    const isQuery = waitMs > 0 && !isStream;
    const endsAt = performance.now() + waitMs;
    const leftMs = (): number => Math.max(Math.ceil(endsAt - performance.now()), 1);
    for (let next = request; ; next = waiting(request, leftMs())) {
      const { used, size } = this.#streams;
      if (isQuery && (used >= size || this.#queries >= size / 2)) {
        await sleep(Math.min(POLL_MS, leftMs()), signal);
        const response = await this.#sendIn(this.#calls, waiting(request, 1));
        const isSame = response.status === 200 && `${indexOf(response)}` === /[?&]index=(\d+)/.exec(url)?.[1];
        if (!isSame || leftMs() === 1) return response;
        continue;
      }
      const sentAt = performance.now();
      const wasIdle = (): boolean => effect === "read" && performance.now() - sentAt >= IDLE_MS && leftMs() > 1;
      if (isQuery) this.#queries++;
      try {
        const response = await this.#sendIn(isQuery || isStream ? this.#streams : this.#calls, next, onBreak);
        if (response.status < 502 || response.headers["steppe-error-code"] || !wasIdle()) return response;
      } catch (error) {
        if (signal?.aborted || wasNotSent(error) || !wasIdle()) throw error;
      } finally {
        if (isQuery) this.#queries--;
      }
    }
  }

  async #sendIn(slots: Slots, request: HttpRequest, onBreak?: () => void): Promise<HttpResponse> {
    const { timeoutMs = SILENCE_MS, isStream, signal } = request;
    const stuck = isStream
      ? `${slots.size} streams are open; close some, or raise maxStreams`
      : `no response in ${timeoutMs / 1000} s`;
    await slots.take(timeoutMs, stuck, signal);
    let status = 0;
    let isRefused = false;
    let isOpen = false;
    try {
      const response = await sendWatched(this.#agent, request, (isBroken) => {
        if (isBroken) onBreak?.();
        if (isOpen) slots.free(true);
        isOpen = false;
      });
      status = response.status;
      isRefused = status === 429 && response.headers.connection === "close";
      isOpen = isStream === true && status < 300 && !signal?.aborted;
      // A connection that breaks within the body is a failed attempt too.
      return isOpen ? response : { ...response, body: bytesOf(await readChunks(response.body)) };
    } catch (error) {
      isRefused = wasReset(error) && wasNotSent(error);
      throw error;
    } finally {
      // While others wait, the places that have a connection serve them. The timer must not keep a program alive.
      if (isRefused && slots.used > 1) setTimeout(() => slots.free(true), REST_MS).unref?.();
      else if (!isOpen) slots.free(status !== 0);
    }
  }
}

function waiting(request: HttpRequest, waitMs: number): HttpRequest {
  const url = request.isStream ? request.url : `${request.url.replace(/([?&])wait=[^&]*&?/, "$1")}&wait=${waitMs}ms`;
  return { ...request, url: url.replace("&&", "&"), waitMs };
}
