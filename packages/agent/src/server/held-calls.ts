import type { Api } from "@steppe/api";
import { type Call, SteppeError } from "@steppe/model";

/**
 * The blocking queries and streams that reach a server from its own process, as from the agent's HTTP API. The HTTP
 * listener outlives a server that restarts, so these calls would otherwise go on waiting on a state that no longer
 * changes.
 */
export class HeldCalls {
  readonly #open: Set<AbortController> = new Set();
  #reason: SteppeError | undefined;

  /** Wraps `api`, so that `close` ends its blocking queries and streams. */
  over(api: Api): Api {
    return {
      call: (method, request, call) =>
        request.Query?.MinQueryIndex
          ? this.#query(call, (held) => api.call(method, request, held))
          : api.call(method, request, call),
      stream: (method, request, call) => this.#stream(call, (held) => api.stream(method, request, held)),
    };
  }

  /** Fails all current and future blocking queries and streams with `no-quorum`. */
  close(): void {
    this.#reason = new SteppeError("no-quorum", "this server is restarting, and its state may have changed; try again");
    for (const controller of this.#open) controller.abort(this.#reason);
  }

  async #query<Response>(call: Call, run: (held: Call) => Promise<Response>): Promise<Response> {
    const [held, release] = this.#hold(call);
    try {
      return await run(held);
    } catch (error) {
      throw this.#reason ?? error;
    } finally {
      release();
    }
  }

  async *#stream<Chunk>(call: Call, run: (held: Call) => AsyncIterable<Chunk>): AsyncGenerator<Chunk, void> {
    const [held, release] = this.#hold(call);
    try {
      yield* run(held);
    } catch (error) {
      throw this.#reason ?? error;
    } finally {
      release();
    }
    // An aborted stream may end without an error, which the caller would mistake for a normal end.
    if (this.#reason !== undefined) throw this.#reason;
  }

  /** Avoids `AbortSignal.any`, with which a server-wide signal would retain a reference for every past query. */
  #hold({ signal, timeoutMs }: Call): [held: Call, release: () => void] {
    if (this.#reason !== undefined) throw this.#reason;
    const controller = new AbortController();
    const abort = () => controller.abort(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    this.#open.add(controller);
    const release = () => {
      signal.removeEventListener("abort", abort);
      this.#open.delete(controller);
    };
    return [{ signal: controller.signal, timeoutMs }, release];
  }
}
