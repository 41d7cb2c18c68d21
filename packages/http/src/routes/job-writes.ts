// Writes about a job that is there.

import { boolField, intParam, objectField, parseObject, readWrite, stringField, writeOptions } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import {
  JobDispatchRequest,
  type JobDispatchResponse,
  type JobRevertRequest,
  type JobStabilityRequest,
  JobTagRequest,
  type JobTagResponse,
  type WriteOptions,
} from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { answerWrite, forceReply, registerReply, UNFILLED } from "./write-reply.ts";

const MESSAGE = "JobEvaluateRequest";

/** Makes a new evaluation of a job. The body is optional: clients before 0.9 send none. */
export async function evaluate(exchange: HttpExchange, id: string): Promise<void> {
  const body = await exchange.body();
  const fields = body.length === 0 ? { JobID: id } : parseObject(body);
  const jobId = stringField(MESSAGE, fields, "JobID");
  if (body.length > 0 && jobId === "") throw new SteppeError("invalid", "Job ID must be specified");
  if (id !== "" && jobId !== id) throw new SteppeError("invalid", "JobID not same as job name");
  const evalOptions = objectField(MESSAGE, fields, "EvalOptions");

  const ForceReschedule = boolField(`${MESSAGE}.EvalOptions`, evalOptions, "ForceReschedule");
  const Write = writeOptions(exchange, { message: MESSAGE, fields });
  const reply = await exchange.services(Write).jobs.evaluate({ Write, JobID: jobId, ForceReschedule }, exchange);
  return answerWrite(exchange, reply.Index, registerReply(reply, []));
}

/** Launches a periodic job now. The body is ignored. */
export async function forcePeriodic(exchange: HttpExchange, id: string): Promise<void> {
  const Write = writeOptions(exchange);
  const reply = await exchange.services(Write).jobs.periodicForce({ Write, JobID: id }, exchange);
  return answerWrite(exchange, reply.Index, forceReply(reply));
}

/** Starts a child of a parameterized job, as a body says. */
export async function dispatch(exchange: HttpExchange, id: string): Promise<void> {
  const request = await readWrite<JobDispatchRequest>(exchange, "JobDispatchRequest");
  if (request.JobID !== "" && request.JobID !== id) throw new SteppeError("invalid", "Job ID does not match");
  const IdempotencyToken = exchange.params.idempotency_token || request.IdempotencyToken;
  const full = { ...request, JobID: id, IdempotencyToken };
  return answerDispatch(exchange, await exchange.services(full.Write).jobs.dispatch(full, exchange));
}

/** The same with the whole body, whatever it is, as the payload. */
export async function dispatchPayload(exchange: HttpExchange, id: string): Promise<void> {
  const { params } = exchange;
  const Payload = await exchange.body();
  const Write = writeOptions(exchange);
  const request: JobDispatchRequest = {
    ...JobDispatchRequest.create(),
    Write,
    JobID: id,
    IdempotencyToken: params.idempotency_token ?? "",
    IdPrefixTemplate: params.id_prefix_template ?? "",
    Priority: intParam(params, "priority"),
    Payload,
  };
  return answerDispatch(exchange, await exchange.services(Write).jobs.dispatch(request, exchange));
}

function answerDispatch(exchange: HttpExchange, reply: JobDispatchResponse): void | Promise<void> {
  const { DispatchedJobID, EvalID, EvalCreateIndex, JobCreateIndex, Index } = reply;
  return answerWrite(exchange, Index, { DispatchedJobID, EvalID, EvalCreateIndex, JobCreateIndex, Index });
}

/** Registers an older version of a job again. */
export async function revert(exchange: HttpExchange, id: string): Promise<void> {
  const request = await read<JobRevertRequest>(exchange, id, "JobRevertRequest");
  const reply = await exchange.services(request.Write).jobs.revert(request, exchange);
  return answerWrite(exchange, reply.Index, registerReply(reply, []));
}

/** Says whether a version is one to go back to. */
export async function markStable(exchange: HttpExchange, id: string): Promise<void> {
  const request = await read<JobStabilityRequest>(exchange, id, "JobStabilityRequest");
  const { Index } = await exchange.services(request.Write).jobs.stable(request, exchange);
  return answerWrite(exchange, Index, { Index });
}

/** Reads a body that has to name the same job as the path. */
async function read<T extends { readonly JobID: string; readonly Write: WriteOptions | undefined }>(
  exchange: HttpExchange,
  id: string,
  message: string,
): Promise<T & { readonly Write: WriteOptions }> {
  const request = await readWrite<T>(exchange, message);
  if (request.JobID === "") throw new SteppeError("invalid", "JobID must be specified");
  if (request.JobID !== id) throw new SteppeError("invalid", "Job ID does not match");
  return request;
}

/** Names a version of a job. */
export async function tagVersion(exchange: HttpExchange, rest: string): Promise<void> {
  const names = namesOf(rest);
  const request = { ...(await readWrite<JobTagRequest>(exchange, "JobTagRequest")), ...names, Remove: false };
  return answerTag(exchange, await exchange.services(request.Write).jobs.tag(request, exchange));
}

export async function untagVersion(exchange: HttpExchange, rest: string): Promise<void> {
  const names = namesOf(rest);
  const Write = writeOptions(exchange);
  const request = { ...JobTagRequest.create(), Write, ...names, Remove: true };
  return answerTag(exchange, await exchange.services(Write).jobs.tag(request, exchange));
}

/** `<job>/versions/<name>`. */
function namesOf(rest: string): { JobID: string; Name: string } {
  const match = /^(.+)\/versions\/([^/]+)$/s.exec(rest);
  if (match === null) throw new SteppeError("not-found", "invalid job tag endpoint");
  return { JobID: match[1] as string, Name: match[2] as string };
}

function answerTag(
  exchange: HttpExchange,
  { Name, Description, TaggedTime, Index }: JobTagResponse,
): void | Promise<void> {
  return answerWrite(exchange, Index, { Name, Description, TaggedTime, Index, ...UNFILLED });
}
