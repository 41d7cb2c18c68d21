// The HTTP API for tasks, served on a Unix socket in each task's secrets directory. Tasks may be untrusted, so every
// request needs a workload identity or a token, even if ACLs are disabled.

import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { authToken } from "@steppe/api";
import { buildApp, type FastifyInstance, type HttpDeps } from "@steppe/http";
import { HTTP_STATUS, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { createLocalJWKSet, errors, type JSONWebKeySet, jwtVerify } from "jose";

const TIMEOUT_MS = 5_000;

export class TaskApi {
  readonly #deps: HttpDeps;
  readonly #sockets = new Set<Duplex>();
  /** Created on the first connection, because most tasks never use the API. */
  #app: Promise<FastifyInstance> | undefined;

  constructor(deps: HttpDeps) {
    this.#deps = deps;
  }

  /** Serves HTTP on a connection from a task. */
  readonly serve = (socket: Duplex): void => {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    this.#app ??= this.#open();
    this.#app.then(
      (app) => app.server.emit("connection", socket),
      (error: Error) => socket.destroy(error),
    );
  };

  async close(): Promise<void> {
    await this.#app?.then((app) => app.close());
    for (const socket of this.#sockets) socket.destroy();
  }

  async #open(): Promise<FastifyInstance> {
    const app = buildApp(this.#deps);
    app.addHook("onRequest", async ({ headers }, reply) => {
      const status = await this.#refusal(authToken(headers));
      if (status !== undefined) return reply.code(status).type("text/plain").send(STATUS_CODES[status]);
    });
    await app.ready();
    return app;
  }

  /** The HTTP status with which to reject the request, or undefined if the token is valid. */
  async #refusal(token: string): Promise<number | undefined> {
    if (token === "") return 401;
    try {
      await this.#check(token);
      return undefined;
    } catch (error) {
      if (error instanceof SteppeError) return HTTP_STATUS[error.code];
      if (error instanceof errors.JOSEError) return HTTP_STATUS["permission-denied"];
      this.#deps.logger.error({ err: error }, "a task's token could not be checked");
      return 500;
    }
  }

  async #check(token: string): Promise<void> {
    const call = { signal: AbortSignal.timeout(TIMEOUT_MS), timeoutMs: TIMEOUT_MS };
    if ((await this.#deps.access(token, call)) !== undefined) return;
    // With ACLs disabled, the only valid tokens are workload identities.
    const Query = QueryOptions.create({ AllowStale: true });
    const { Keys } = await this.#deps.services.keyring.listPublic({ Query }, call);
    await jwtVerify(token, createLocalJWKSet({ keys: Keys } as unknown as JSONWebKeySet));
  }
}
