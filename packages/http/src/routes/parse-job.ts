import { setImmediate as nextTurn } from "node:timers/promises";
import { requiredBody, targetOf } from "@steppe/api";
import { fromJson, SteppeError } from "@steppe/model";
import type { JobsParseRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put } from "../resource.ts";

const MESSAGE = "JobsParseRequest";

/** Turns a job file into a job. Done by this agent, whatever region the job is for. */
export const parseJobResource = fixed("/v1/jobs/parse", put(parse));

async function parse(exchange: HttpExchange): Promise<void> {
  const { Namespace } = targetOf(exchange);
  (await exchange.callerAccess())?.require("namespace", Namespace, "parse-job", "submit-job");
  const request = fromJson<JobsParseRequest>(MESSAGE, await requiredBody(exchange), MESSAGE);
  if (request.JobHCL === "") throw new SteppeError("invalid", "Job spec is empty");
  if (request.HCLv1) {
    throw new SteppeError("invalid", "Failed to parse job: HCL version 1 is not supported; write the job in HCL2");
  }
  const json = await parsed(exchange, request);
  if (json.length <= PIECE || exchange.isPretty) return exchange.json(new TextDecoder().decode(json));
  return await exchange.pipe(piecesOf(json), () => "application/json");
}

/** Bytes of an answer that go out at once; other requests have their turn between two pieces. */
const PIECE = 256 * 1024;

async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += PIECE) {
    yield bytes.subarray(from, from + PIECE);
    await nextTurn();
  }
}

async function parsed({ needs }: HttpExchange, request: JobsParseRequest): Promise<Uint8Array> {
  const { JobHCL: text, Variables: variables, Canonicalize: canonicalize } = request;
  try {
    return await needs.parseJob({ text, variables, canonicalize });
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    throw new SteppeError("invalid", `Failed to parse job: ${error.message}`, { cause: error });
  }
}
