import type { Api } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import type { NodeAgentsService } from "@steppe/rpc";
import { callUntil, streamUntil } from "@steppe/server";

export type NodeRequests = Pick<NodeAgentsService, "takeRequests" | "answer">;

/**
 * The blocking queries and streams that reach a server from its own process, as from the agent's HTTP API. The HTTP
 * listener outlives a server that restarts, so these calls would otherwise go on waiting on a state that no longer
 * changes.
 */
export class HeldCalls {
  readonly #closed = new AbortController();

  /** Wraps `api`, so that `close` ends its blocking queries and streams. */
  over(api: Api): Api {
    const closed = this.#closed.signal;
    return {
      call: (method, request, call) =>
        request.Query?.MinQueryIndex
          ? callUntil(closed, call, (signal) => api.call(method, request, { signal, timeoutMs: call.timeoutMs }))
          : api.call(method, request, call),
      stream: (method, request, call) =>
        streamUntil(closed, call, (signal) => api.stream(method, request, { signal, timeoutMs: call.timeoutMs })),
    };
  }

  /** The part of `service` that carries users' requests to a node, and its responses. */
  overNodeRequests(service: NodeAgentsService): NodeRequests {
    return {
      takeRequests: (request, call) =>
        streamUntil(this.#closed.signal, call, (signal) => service.takeRequests(request, { ...call, signal })),
      answer: service.answer,
    };
  }

  /** Fails all current and future blocking queries and streams with `no-quorum`. */
  close(): void {
    const text = "this server is restarting, and its state may have changed; try again";
    this.#closed.abort(new SteppeError("no-quorum", text));
  }
}
