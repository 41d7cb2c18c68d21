import { apiOver, servicesOf } from "@steppe/api";
import { type Call, SteppeError } from "@steppe/model";
import { JobRegisterResponse, type Member, QueryMeta } from "@steppe/proto";
import { mapRegionServices } from "@steppe/rpc";
import { type RecordingLogger, recordingLogger } from "@steppe/runtime/internal";
import type { FastifyInstance } from "fastify";
import { buildApp } from "../build-app.ts";
import type { HttpDeps, RegionServices } from "../deps.ts";
import { NO_AGENT } from "../internal.ts";
import type { HttpOptions } from "../options.ts";

type Answers = { [name in keyof RegionServices]?: Partial<RegionServices[name]> };

export interface World {
  readonly app: FastifyInstance;
  /** The service calls made so far. `method` has the form `<service>.<method>`. */
  readonly calls: { region: string; method: string; request: unknown; call: Call }[];
  readonly logged: RecordingLogger["lines"];
  /** Requests that were reported for metrics, as `<method> <path> <status>`. */
  readonly served: readonly string[];
  readonly waiting: { readonly requests: number };
}

export interface WorldOptions extends HttpOptions {
  /** Stubs for service methods, used in every region. Calling any other method throws an unexpected error. */
  readonly answers?: Answers;
  /** The regions that exist besides the app's own region, `us`. */
  readonly others?: readonly string[];
  readonly members?: readonly Member[];
  readonly agent?: Partial<HttpDeps["agent"]>;
  /** A stub for the job file parser. The default throws. */
  readonly parseJob?: HttpDeps["parseJob"];
  readonly controls?: Partial<HttpDeps["controls"]>;
  /** By default, time stands still. */
  readonly clock?: HttpDeps["clock"];
  readonly capacity?: HttpDeps["capacity"];
  /** If given, access control is on. */
  readonly access?: HttpDeps["access"];
}

/** Creates an app in region `us`, backed by stub services that record their calls. */
export function createWorld({
  answers = {},
  others = [],
  members = [],
  agent = {},
  capacity,
  parseJob = noJobFile,
  controls = {},
  access,
  clock = { monotonicMs: () => 0, wallNs: () => 0, after: () => new Promise(() => {}) },
  ...options
}: WorldOptions = {}): World {
  const calls: World["calls"] = [];
  const served: string[] = [];
  const waiting = { requests: 0 };
  const logger = recordingLogger();
  const api = apiOver((region) => {
    if (region !== "" && !others.includes(region)) throw new SteppeError("no-path-to-region", "No path to region");
    return recording(region, answers, calls);
  });
  const deps: HttpDeps = {
    region: "us",
    name: "server-1.us",
    datacenter: "dc1",
    api,
    services: servicesOf(api),
    regions: () => ["us", ...others],
    members: () => members,
    learnMembers: async () => undefined,
    hasAcls: () => access !== undefined,
    access: access ?? (async () => undefined),
    agent: { ...NO_AGENT, ...agent },
    nodeId: () => "",
    controls: { ...NO_CONTROLS, ...controls },
    clock,
    logger,
    parseJob,
    capacity,
    served: (path, method, status) => served.push(`${method} ${path} ${status}`),
    waiting,
  };
  return { app: buildApp(deps, options), calls, logged: logger.lines, served, waiting };
}

function noJobFile(): never {
  throw new Error("no job file was expected");
}

/** The controls of an agent that is neither a server nor a client. */
export const NO_CONTROLS: HttpDeps["controls"] = {
  debug: true,
  commandLine: "",
  version: "0.0.0",
  server: () => undefined,
  client: () => undefined,
  metrics: NO_AGENT.metrics,
  host: async () => ({}),
  reload: async () => undefined,
  monitor: async function* () {},
  profile: async () => "{}",
};

function recording(region: string, answers: Answers, calls: World["calls"]): RegionServices {
  const answerOf = (service: string, method: string) => (request: unknown, call: Call) => {
    calls.push({ region, method: `${service}.${method}`, request, call });
    const given = answers[service as keyof RegionServices] as
      | Record<string, (...asked: unknown[]) => never>
      | undefined;
    if (given?.[method] === undefined) throw new Error(`${service}.${method} was not expected`);
    return given[method](request, call);
  };
  return mapRegionServices(
    (service, method) => async (request, call) => answerOf(service, method)(request, call),
    answerOf,
  );
}

/** The query metadata of a response at index 14, with a known leader. */
export const META = QueryMeta.create({ Index: 14, LastContact: 2_900_000, KnownLeader: true });

export const META_HEADERS = {
  "x-nomad-index": "14",
  "x-nomad-lastcontact": "2",
  "x-nomad-knownleader": "true",
};

export const REGISTERED = JobRegisterResponse.create({
  EvalID: "d092fdc0-e1fd-2536-67d8-43af8ca798ac",
  EvalCreateIndex: 35,
  JobModifyIndex: 34,
  Index: 35,
});
