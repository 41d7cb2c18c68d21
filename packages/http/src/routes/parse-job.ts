import { needing, type ObjectShape, requiredBody, targetOf } from "@steppe/api";
import { fromJson, SteppeError } from "@steppe/model";
import type { JobsParseRequest } from "@steppe/proto";
import type { RouteRequest } from "../route.ts";
import { type AgentRoute, callerAccess } from "./access.ts";

const MESSAGE = "JobsParseRequest";

const PARSED_JOB: ObjectShape = {
  name: "ParsedJob",
  description: "A job as its file gives it. Without `Canonicalize`, a field that the file does not set can be null.",
  of: "Job",
  nullable: `Region Namespace Type Priority AllAtOnce NodePool ConsulToken VaultToken ConsulNamespace VaultNamespace
    NomadTokenID Stop ParentID Dispatched DispatchIdempotencyToken Status StatusDescription Stable Version SubmitTime
    CreateIndex ModifyIndex JobModifyIndex`.split(/\s+/),
};

/** The receiving agent parses the job itself, whichever region the job is for. */
export const parseJobRoute: AgentRoute = {
  route: "PUT|POST /v1/jobs/parse",
  name: "jobs.parse",
  summary: "Parse a job file (HCL, or HCL's JSON syntax) into a JSON job",
  body: needing(MESSAGE, "JobHCL"),
  returns: { json: PARSED_JOB },
  access: async (request) =>
    (await callerAccess(request))?.require("namespace", targetOf(request).Namespace, "parse-job", "submit-job"),
  async handle(request) {
    const file = fromJson<JobsParseRequest>(MESSAGE, await requiredBody(request), MESSAGE);
    if (file.JobHCL === "") throw new SteppeError("invalid", "Job spec is empty");
    if (file.HCLv1) {
      throw new SteppeError("invalid", "Failed to parse job: HCL version 1 is not supported; write the job in HCL2");
    }
    const job = await parsed(request, file);
    return { body: job.length <= CHUNK_BYTES ? new TextDecoder().decode(job) : textChunks(job) };
  },
};

/** Bytes per response chunk. Other requests are served between chunks. */
const CHUNK_BYTES = 256 * 1024;

function* textChunks(bytes: Uint8Array): Generator<string, void> {
  const decoder = new TextDecoder();
  for (let from = 0; from < bytes.length; from += CHUNK_BYTES) {
    yield decoder.decode(bytes.subarray(from, from + CHUNK_BYTES), { stream: true });
  }
}

async function parsed({ deps }: RouteRequest, request: JobsParseRequest): Promise<Uint8Array> {
  const { JobHCL: text, Variables: variables, VariableFlags: flags, Canonicalize: canonicalize } = request;
  // The job must run wherever it is sent. Nomad says that with "global", which here may name one of several regions.
  const known = new Set([...deps.regions(), ...deps.members().map(({ Region }) => Region)]);
  const region = known.has("global") && known.size > 1 ? "" : "global";
  try {
    return await deps.parseJob({ text, variables, flags, canonicalize, region });
  } catch (error) {
    if (!(error instanceof SteppeError)) throw error;
    throw new SteppeError("invalid", `Failed to parse job: ${error.message}`, { cause: error });
  }
}
