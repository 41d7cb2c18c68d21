// What is done with a whole job: it is registered, planned, validated, stopped.

import { boolParam, diffPieces, intParam, isLong, requiredBody, resolveRegion, writeOptions } from "@steppe/api";
import { fromJson, namesRegions, SteppeError, toJson } from "@steppe/model";
import type { Job, JobPlanRequest, JobPlanResponse, JobRegisterRequest, JobValidateRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put } from "../resource.ts";
import { answerWrite, deregisterReply, registerReply, warningsText } from "./write-reply.ts";

/** Registers or updates a job. `id` is the path's; empty when the path names none. */
export async function register(exchange: HttpExchange, id: string): Promise<void> {
  const message = "JobRegisterRequest";
  const fields = await requiredBody(exchange);
  const request = fromJson<JobRegisterRequest>(message, fields, message);
  const job = checkJob(request.Job, id);
  checkEvalPriority(request.EvalPriority);
  const Write = writeOptions(exchange, { message, fields }, job);
  const Job = { ...job, Region: Write.Region || exchange.needs.region, Namespace: Write.Namespace };
  const reply = await exchange.services(Write).jobs.register({ ...request, Write, Job }, exchange);
  return answerWrite(exchange, reply.Index, registerReply(reply, contradiction(exchange, job, Job.Region)));
}

/** Checks in Nomad's order, which decides the text that clients get. */
function checkJob(job: Job | undefined, id: string): Job {
  if (job === undefined) throw new SteppeError("invalid", "Job must be specified");
  if (job.ID === "") throw new SteppeError("invalid", "Job ID hasn't been provided");
  if (id !== "" && job.ID !== id) throw new SteppeError("invalid", "Job ID does not match name");
  if (job.Type === "system" && job.TaskGroups.some((group) => group.Scaling !== undefined)) {
    throw new SteppeError("invalid", "Task groups with job type system do not support scaling blocks");
  }
  return job;
}

/** 0 = the job's own. */
function checkEvalPriority(priority: number): void {
  if (priority === 0 || (priority >= 1 && priority <= 100)) return;
  throw new SteppeError("invalid", "Eval priority must be between 1 and 100 inclusively");
}

/** A job that names one region and is sent to another goes where it is sent, and says so. */
function contradiction({ needs }: HttpExchange, job: Job, region: string): string[] {
  if (namesRegions(job) || job.Region === "" || (resolveRegion(needs, job.Region) || needs.region) === region)
    return [];
  return [`job names region "${job.Region}" but was registered in region "${region}", as the request asked`];
}

/** Tells what a registration would do, and does none of it. */
export async function plan(exchange: HttpExchange, id: string): Promise<void> {
  const message = "JobPlanRequest";
  const fields = await requiredBody(exchange);
  const request = fromJson<JobPlanRequest>(message, fields, message);
  const job = checkPlanned(request.Job, id);
  const Write = writeOptions(exchange, { message, fields }, job);
  const Job = { ...job, Region: Write.Region || exchange.needs.region, Namespace: Write.Namespace };
  const reply = await exchange.services(Write).jobs.plan({ ...request, Write, Job }, exchange);
  exchange.header("X-Nomad-Index", String(reply.Index));
  const { Diff } = reply;
  if (!isLong(Diff) || exchange.isPretty) return exchange.json(planJson(reply));
  return await exchange.inPieces(
    "application/json",
    diffPieces(Diff, (some) => planJson({ ...reply, Diff: some })),
  );
}

/** Checks in Nomad's order, which decides the text that clients get. */
function checkPlanned(job: Job | undefined, id: string): Job {
  if (job === undefined) throw new SteppeError("invalid", "Job must be specified");
  if (job.ID === "") throw new SteppeError("invalid", "Job must have a valid ID");
  if (id !== "" && job.ID !== id) throw new SteppeError("invalid", "Job ID does not match");
  return job;
}

/** The API shows warnings as one text. */
function planJson(reply: JobPlanResponse): string {
  const text = toJson("JobPlanResponse", { ...reply, Warnings: [] });
  return text.replace('"Warnings":null', () => `"Warnings":${JSON.stringify(warningsText(reply.Warnings))}`);
}

/** Tells what is wrong with a job, and registers nothing. */
export const validateJobResource = fixed("/v1/validate/job", put(validate));

async function validate(exchange: HttpExchange): Promise<void> {
  const message = "JobValidateRequest";
  const fields = await requiredBody(exchange);
  const { Job: job } = fromJson<JobValidateRequest>(message, fields, message);
  if (job === undefined) throw new SteppeError("invalid", "Job must be specified");
  const Write = writeOptions(exchange, { message, fields }, job);
  const Job = { ...job, Region: Write.Region || exchange.needs.region };
  const reply = await exchange.services(Write).jobs.validate({ Write, Job }, exchange);
  const ValidationErrors = reply.ValidationErrors.length === 0 ? null : reply.ValidationErrors;
  return exchange.json(JSON.stringify({ ...reply, ValidationErrors, Warnings: warningsText(reply.Warnings) }));
}

/** Stops a job, and with `?purge` forgets it. */
export async function deregister(exchange: HttpExchange, id: string): Promise<void> {
  const { needs, params } = exchange;
  const Purge = boolParam(params, "purge");
  const Global = boolParam(params, "global");
  // Zero and below mean the job's own, unlike in a registration.
  const EvalPriority = Math.max(intParam(params, "eval_priority"), 0);
  checkEvalPriority(EvalPriority);
  const NoShutdownDelay = boolParam(params, "no_shutdown_delay");
  const Write = writeOptions(exchange);
  const Regions = Global ? regionsBeside(exchange, Write.Region || needs.region) : [];
  const request = { Write, JobID: id, Purge, Global, EvalPriority, NoShutdownDelay, Regions };
  const reply = await exchange.services(Write).jobs.deregister(request, exchange);
  return answerWrite(exchange, reply.Index, deregisterReply(reply));
}

/** All regions but one, those that cannot be reached too: the region that is asked sees to it that they stop the job. */
function regionsBeside({ needs }: HttpExchange, asked: string): string[] {
  const members = needs.members().filter(({ Status }) => Status !== "left");
  const known = new Set([...needs.regions(), ...members.map(({ Region }) => Region)]);
  known.delete(asked);
  return [...known].sort();
}
