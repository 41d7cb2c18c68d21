import Fastify from "fastify";
import { expect, test } from "vitest";
import type { HttpDeps } from "../deps.ts";
import { completeOptions } from "../options.ts";
import { replies } from "../reply/send.ts";
import type { AppContext } from "../request.ts";
import { json } from "../route.ts";
import { routing } from "./routing.ts";

/** Each route answers with its own name and the ID. */
function appWith(...routes: string[]) {
  const app = Fastify();
  const context: AppContext = {
    deps: {} as HttpDeps,
    capacity: {} as AppContext["capacity"],
    options: completeOptions({}),
    held: new Set(),
    isClosing: false,
  };
  replies(app, context);
  routing(
    app,
    context,
    routes.map((route) => ({ route, summary: "", returns: {}, handle: ({ id }) => json([route, id]) })),
  );
  return app;
}

const app = appWith(
  "GET /",
  "GET /v1/jobs",
  "GET /v1/client/fs",
  "GET /v1/client/{id}",
  "DELETE /v1/client/{id}",
  "GET /v1/client/{id}/force",
  "GET /v1/client/{id}/periodic/force",
  "GET /v1/client/fs/{id}",
);

test.each([
  ["/", "GET /", ""],
  ["/v1/jobs", "GET /v1/jobs", ""],
  ["/v1/client/", "GET /v1/client/{id}", ""],
  ["/v1/client/a/b/", "GET /v1/client/{id}", "a/b/"],
  ["/v1/client/fs", "GET /v1/client/fs", ""],
  ["/v1/client/fs/a/b", "GET /v1/client/fs/{id}", "a/b"],
  ["/v1/client//fs/", "GET /v1/client/{id}", "/fs/"],
  ["/v1/client/a%2Fb%25/force", "GET /v1/client/{id}/force", "a/b%"],
  ["/v1/client/a%2Fforce", "GET /v1/client/{id}", "a/force"],
  ["/v1/client/a%2fforce/force?b=/c", "GET /v1/client/{id}/force", "a/force"],
  ["/v1/client/a%2Fperiodic/force", "GET /v1/client/{id}/force", "a/periodic"],
  ["/v1/client/fs%2Fa", "GET /v1/client/{id}", "fs/a"],
  ["/v1/%63lient/a/%66orce", "GET /v1/client/{id}/force", "a"],
  ["/v1/client/force", "GET /v1/client/{id}", "force"],
  ["/v1/client/a/b/periodic/force", "GET /v1/client/{id}/periodic/force", "a/b"],
])("%s is answered by %s", async (url, route, id) => {
  expect((await app.inject(url)).json()).toEqual([route, id]);
});

test.each(["/v1/jobs/", "/v1"])("%s is not found", async (url) => {
  expect((await app.inject(url)).statusCode).toBe(404);
});

test.each(["/", "/v1/jobs", "/v1/client/fs", "/v1/client/fs/a", "/v1/client/a/force"])(
  "DELETE %s is answered 405, and never by a wildcard above it",
  async (url) => {
    expect((await app.inject({ method: "DELETE", url })).statusCode).toBe(405);
    expect((await app.inject({ method: "OPTIONS", url })).headers.allow).toBe("GET, HEAD, OPTIONS");
  },
);

test("the methods of a path do not depend on what an ID contains", async () => {
  for (const url of ["/v1/client/a%2Fforce", "/v1/client/fs%2Fa"])
    expect((await app.inject({ method: "OPTIONS", url })).headers.allow).toBe("GET, DELETE, HEAD, OPTIONS");
});

test("two routes with the same method and path are an error", () => {
  expect(() => appWith("PUT|POST /a/{id}/b", "POST /a/{id}/b")).toThrow("POST /a/{id}/b is declared twice");
});
