import { diffPieces, isLong, jobJson, jobPayload, metaFields, parseBool, readOptions } from "@steppe/api";
import { listToJson, SteppeError, toJson } from "@steppe/model";
import type { Job, JobDiff, QueryMeta } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { put, type Resource } from "../resource.ts";
import { notUpgraded } from "./client.ts";
import {
  dispatch,
  dispatchPayload,
  evaluate,
  forcePeriodic,
  markStable,
  revert,
  tagVersion,
  untagVersion,
} from "./job-writes.ts";
import { deregister, plan, register } from "./register.ts";
import { scale, scaleStatus } from "./scaling.ts";
import { servicesOfJob } from "./services.ts";

/** Rows in the order in which the API matches them. */
export const jobResource: Resource = {
  path: "/v1/job/",
  suffixes: [
    { suffix: "/evaluate", methods: put(evaluate) },
    { suffix: "/allocations", methods: { GET: allocations } },
    { suffix: "/evaluations", methods: { GET: evaluations } },
    { suffix: "/periodic/force", methods: put(forcePeriodic) },
    { suffix: "/plan", methods: put(plan) },
    { suffix: "/summary", methods: { GET: summary } },
    { suffix: "/dispatch", methods: put(dispatch) },
    { suffix: "/dispatch/payload", methods: put(dispatchPayload) },
    { suffix: "/versions", methods: { GET: versions } },
    { suffix: "/revert", methods: put(revert) },
    { suffix: "/deployments", methods: { GET: deployments } },
    { suffix: "/deployment", methods: { GET: latestDeployment } },
    { suffix: "/stable", methods: put(markStable) },
    { suffix: "/scale", methods: { GET: scaleStatus, ...put(scale) } },
    { suffix: "/services", methods: { GET: servicesOfJob } },
    { suffix: "/submission", methods: { GET: submission } },
    { suffix: "/actions", methods: { GET: actions } },
    { suffix: "/action", methods: { GET: notUpgraded } },
    { suffix: "/tag", methods: { ...put(tagVersion), DELETE: untagVersion } },
    { suffix: "", methods: { GET: job, PUT: register, POST: register, DELETE: deregister } },
  ],
};

async function job(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Job, Meta } = await exchange.services(Query).jobs.get({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  if (Job === undefined) throw new SteppeError("not-found", "job not found");
  return exchange.json(jobPayload(Job));
}

async function allocations(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const All = parseBool(exchange.params.all ?? "") ?? false;
  const { jobs } = exchange.services(Query);
  const { Allocations, Meta } = await jobs.allocations({ Query, JobID: id, All }, exchange);
  exchange.meta(Meta);
  return exchange.list("AllocListStub", Allocations);
}

async function evaluations(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Evaluations, Meta } = await exchange.services(Query).jobs.evaluations({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  return exchange.list("Evaluation", Evaluations);
}

async function deployments(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const All = parseBool(exchange.params.all ?? "") ?? false;
  const { jobs } = exchange.services(Query);
  const { Deployments, Meta } = await jobs.deployments({ Query, JobID: id, All }, exchange);
  exchange.meta(Meta);
  return exchange.list("Deployment", Deployments);
}

/** Of a job that never had one, and of an unknown job, null. */
async function latestDeployment(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { jobs } = exchange.services(Query);
  const { Deployment, Meta } = await jobs.latestDeployment({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  return exchange.json(Deployment === undefined ? "null" : toJson("Deployment", Deployment));
}

async function summary(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Summary, Meta } = await exchange.services(Query).jobs.summary({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  if (Summary === undefined) throw new SteppeError("not-found", "job not found");
  return exchange.json(toJson("JobSummary", Summary));
}

async function versions(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { params } = exchange;
  const request = {
    Query,
    JobID: id,
    Diffs: diffsParam(params.diffs ?? ""),
    DiffTag: params.diff_tag ?? "",
    DiffVersion: versionParam(params.diff_version),
  };
  const { Versions, Diffs, Meta } = await exchange.services(Query).jobs.versions(request, exchange);
  exchange.meta(Meta);
  if (Versions.length === 0) throw new SteppeError("not-found", "job versions not found");
  if (Diffs.some(isLong) && !exchange.isPretty) {
    return await exchange.inPieces("application/json", versionsPieces(Versions, Diffs, Meta));
  }
  const diffs = Diffs.length === 0 ? "null" : listToJson("JobDiff", Diffs);
  return exchange.json(`{"Versions":[${Versions.map(jobJson).join(",")}],"Diffs":${diffs},${metaFields(Meta)}}`);
}

function* versionsPieces(versions: readonly Job[], diffs: readonly JobDiff[], meta: QueryMeta | undefined) {
  for (const [i, job] of versions.entries()) yield `${i === 0 ? '{"Versions":[' : ","}${jobJson(job)}`;
  for (const [i, diff] of diffs.entries()) {
    yield i === 0 ? '],"Diffs":[' : ",";
    yield* diffPieces(diff, (some) => toJson("JobDiff", some));
  }
  yield `],${metaFields(meta)}}`;
}

function versionParam(text: string | undefined): number | undefined {
  if (text === undefined || text === "") return undefined;
  const version = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(version)) return version;
  const cause = `strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `Failed to parse value of "diff_version" (${text}) as a uint64: ${cause}`);
}

function diffsParam(text: string): boolean {
  const value = text === "" ? false : parseBool(text);
  if (value !== undefined) return value;
  const cause = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("refused", `Failed to parse value of "diffs" (${text}) as a bool: ${cause}`);
}

/** The text that a version of a job was made from. */
async function submission(exchange: HttpExchange, id: string): Promise<void> {
  const text = exchange.params.version ?? "";
  const Version = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(Version)) {
    throw new SteppeError("invalid", "Unable to parse job submission version parameter");
  }
  const Query = readOptions(exchange);
  const { jobs } = exchange.services(Query);
  const { Submission, Meta } = await jobs.submission({ Query, JobID: id, Version }, exchange);
  exchange.meta(Meta);
  if (Submission === undefined) throw new SteppeError("not-found", "job source not found");
  return exchange.json(toJson("JobSubmission", Submission));
}

async function actions(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Found, Actions, Meta } = await exchange.services(Query).jobs.actions({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  if (!Found) throw new SteppeError("not-found", `Unknown job ${JSON.stringify(id)}`);
  return exchange.list("JobAction", Actions);
}
