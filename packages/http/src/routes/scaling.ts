import { readOptions, readWrite } from "@steppe/api";
import { SteppeError, toJson } from "@steppe/model";
import type { JobScaleRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Resource } from "../resource.ts";
import { answerWrite, registerReply } from "./write-reply.ts";

export const scalingResources: readonly Resource[] = [
  fixed("/v1/scaling/policies", { GET: list }),
  { path: "/v1/scaling/policy/", suffixes: [{ suffix: "", methods: { GET: policy } }] },
];

async function list(exchange: HttpExchange): Promise<void> {
  const { job = "", type = "" } = exchange.params;
  const Query = readOptions(exchange);
  const { scaling } = exchange.services(Query);
  const { Policies, Meta } = await scaling.list({ Query, Job: job, Type: type }, exchange);
  exchange.meta(Meta);
  return exchange.list("ScalingPolicyListStub", Policies);
}

async function policy(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { Policy, Meta } = await exchange.services(Query).scaling.get({ Query, ID: id }, exchange);
  exchange.meta(Meta);
  if (Policy === undefined) throw new SteppeError("not-found", "policy not found");
  return exchange.json(toJson("ScalingPolicy", Policy));
}

export async function scaleStatus(exchange: HttpExchange, id: string): Promise<void> {
  const Query = readOptions(exchange);
  const { jobs } = exchange.services(Query);
  const { JobScaleStatus, Meta } = await jobs.scaleStatus({ Query, JobID: id }, exchange);
  exchange.meta(Meta);
  if (JobScaleStatus === undefined) throw new SteppeError("not-found", "job not found");
  return exchange.json(toJson("JobScaleStatus", JobScaleStatus));
}

/** Sets the count of a group, or notes an event. */
export async function scale(exchange: HttpExchange, id: string): Promise<void> {
  if (id === "") throw new SteppeError("invalid", "Job ID must be specified");
  const request = await readWrite<JobScaleRequest>(exchange, "JobScaleRequest");
  const reply = await exchange.services(request.Write).jobs.scale({ ...request, JobID: id }, exchange);
  return answerWrite(exchange, reply.Index, registerReply(reply, []));
}
