import type { FastifyInstance } from "fastify";
import { afterBody } from "../reply/stream.ts";
import type { AppContext } from "../request.ts";
import { isUpgrade } from "./websockets.ts";

/** Counts the requests that wait for their replies, and reports how long each took. */
export function counting(app: FastifyInstance, { deps }: AppContext): void {
  app.addHook("preValidation", ({ api }, reply, done) => {
    if (api.match !== undefined && !isUpgrade(reply)) api.startWaiting();
    done();
  });
  // Uses `onSend`, because `onResponse` never runs if the client has disconnected.
  app.addHook("onSend", ({ api, method }, reply, body, done) => {
    afterBody(body, () => {
      const ms = api.stopWaiting();
      if (ms !== undefined) deps.served?.(api.match?.prefix ?? "", method, reply.statusCode, ms);
    });
    done();
  });
}
