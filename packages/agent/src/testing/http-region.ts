// One region in this process, without ports: a log in memory, the real state, services and HTTP API.

import { accessOf } from "@steppe/api";
import { buildApp, type FastifyInstance } from "@steppe/http";
import { NO_AGENT } from "@steppe/http/internal";
import { JobFileReader } from "@steppe/jobspec/reader";
import { toJson } from "@steppe/model";
import type { Command, Job, Outcome } from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, recordingLogger } from "@steppe/runtime/internal";
import { agentControls } from "../agent-controls.ts";
import { LogTap } from "../log-tap.ts";
import { type LocalRegion, openLocalRegion, type RegionOptions } from "./local-region.ts";

type Method = "GET" | "PUT" | "POST" | "DELETE";

export interface HttpRegion extends LocalRegion {
  readonly app: FastifyInstance;
  /** The lines logged at error level, which indicate unexpected failures. */
  readonly errors: readonly object[];
  /** Writes a command to the log. Rejects if the command is refused. */
  run(kind: NonNullable<Command["Kind"]>): Promise<Outcome>;
  /** Sends a request to the HTTP API. `body` goes as JSON. */
  call(method: Method, url: string, body?: object, headers?: Record<string, string>): Promise<HttpAnswer>;
  /** Registers a job through the HTTP API. */
  register(job: Job): Promise<HttpAnswer>;
}

export interface HttpAnswer {
  readonly status: number;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: bodies are the API's JSON; tests look at what they need
  readonly json: any;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** The region is called `global`. No leader duties run: nothing is scheduled. */
export async function openHttpRegion(options: RegionOptions = {}): Promise<HttpRegion> {
  const logger = recordingLogger();
  const region = await openLocalRegion(logger, options);
  const { config, services, writer } = region;
  const jobFiles = new JobFileReader();
  const app = buildApp({
    region: config.region,
    name: "server.global",
    datacenter: "dc1",
    api: region.api,
    services,
    regions: () => [config.region],
    members: () => [],
    learnMembers: async () => undefined,
    hasAcls: () => config.acl.enabled,
    access: async (token, call) => (config.acl.enabled ? await accessOf(services.acl, token, call) : undefined),
    agent: NO_AGENT,
    parseJob: (file) => jobFiles.read(file),
    controls: agentControls({
      config,
      clock: createClock(),
      tap: new LogTap(createClock()),
      reload: async () => undefined,
      metrics: NO_AGENT.metrics,
      server: () => undefined,
      client: () => undefined,
      nats: () => undefined,
      early: {},
    }),
    nodeId: () => "",
    clock: createClock(),
    logger,
  });
  return {
    ...region,
    app,
    get errors() {
      return logger.lines.filter(({ level }) => level === "error");
    },
    run: (kind) => writer.write(undefined, { signal: new AbortController().signal, timeoutMs: DEADLINE_MS }, kind),
    call: (method, url, body, headers) => send(app, method, url, body && JSON.stringify(body), headers),
    register: (job) => send(app, "PUT", "/v1/jobs", `{"Job":${toJson("Job", job)}}`),
    async close() {
      await app.close();
      await region.close();
      await jobFiles.close();
    },
  };
}

async function send(
  app: FastifyInstance,
  method: Method,
  url: string,
  payload: string | undefined,
  headers: Record<string, string> = {},
): Promise<HttpAnswer> {
  const reply = await app.inject({ method, url, headers, ...(payload !== undefined && { payload }) });
  const isJson = reply.headers["content-type"] === "application/json" && reply.body !== "";
  const json = isJson ? reply.json() : undefined;
  return { status: reply.statusCode, text: reply.body, json, headers: reply.headers };
}
