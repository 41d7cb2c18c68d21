// Times an agent's silence. One limit for the whole request would end a long stream or upload that is healthy.
import type { ByteStream } from "../../gen/operations.ts";
import { ApiError } from "./errors.ts";
import type { Agent, HttpRequest, HttpResponse } from "./transport.ts";
import { isStreamed } from "./transports.ts";

export const SILENCE_MS = 30_000;

/**
 * Ends the request if the agent stays silent for too long, before the headers or between two chunks of the body. `onEnd`
 * is called, perhaps more than once, when the request is over.
 */
export async function sendWatched(
  agent: Agent,
  request: HttpRequest,
  onEnd: (isBroken: boolean) => void,
): Promise<HttpResponse> {
  const { timeoutMs = SILENCE_MS, waitMs = 0, signal } = request;
  // Agents add up to a sixteenth to a wait.
  const limitMs = timeoutMs + Math.ceil((waitMs * 17) / 16);
  // `AbortSignal.any` would leave a reference in the caller's signal for each request.
  const controller = new AbortController();
  function abort(): void {
    controller.abort(signal?.reason);
    release();
  }
  function release(): void {
    signal?.removeEventListener("abort", abort);
    onEnd(false);
  }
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
      onEnd(true);
      throw new ApiError(0, `${agent.address}: the stream broke off: ${(cause as Error).message}`, { cause });
    } finally {
      release();
      await chunks.return?.();
    }
  }
  signal?.throwIfAborted();
  signal?.addEventListener("abort", abort);
  const body = isStreamed(request.body) ? uploaded(request.body) : request.body;
  const response = await watched(agent.send({ ...request, body, timeoutMs: undefined, signal: controller.signal }));
  return { ...response, body: chunksOf(response.body) };
}
