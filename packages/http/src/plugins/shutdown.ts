import { timer } from "@steppe/concurrency";
import type { FastifyInstance } from "fastify";
import { afterBody } from "../reply/stream.ts";
import type { AppContext } from "../request.ts";

/** On close, blocking queries are answered at once, and other requests have `closeGraceMs` to finish. */
export function shutdown(app: FastifyInstance, context: AppContext): void {
  const { deps, held } = context;
  let stopTimer: (() => void) | undefined;
  app.addHook("onSend", ({ api }, reply, body, done) => {
    if (context.isClosing) reply.header("connection", "close");
    if (api.isHeld) {
      afterBody(body, () => held.delete(api));
      // A stream may have sent keep-alive headers before the shutdown began, so close its connection when it ends.
      reply.raw.once("finish", () => context.isClosing && app.server.closeIdleConnections());
    }
    done();
  });
  app.addHook("preClose", async () => {
    context.isClosing = true;
    for (const request of held) request.end();
    stopTimer = timer(deps.clock, context.options.closeGraceMs, () => app.server.closeAllConnections());
  });
  app.addHook("onClose", async () => stopTimer?.());
}
