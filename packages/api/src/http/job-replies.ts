// The replies to writes on jobs, in Nomad's form.

import { toJson } from "@steppe/model";
import type {
  DeploymentUpdateResponse,
  JobPlanResponse,
  JobRegisterResponse,
  JobValidateResponse,
} from "@steppe/proto";
import type { Reply } from "./binding.ts";
import { diffChunks, isLong } from "./diff-chunks.ts";
import type { HttpReply } from "./exchange.ts";
import { returning, UNFILLED, UNFILLED_FIELDS } from "./replies.ts";
import { type Described, type ObjectShape, STRINGS } from "./shape.ts";

const WARNINGS: Described = [
  "string",
  "Warnings for people, as one text with a bullet for each; empty if there are none.",
];
const NOT_REACHED: Described = ["string", "Present only if a global write has not reached every region."];

export const REGISTERED: ObjectShape = {
  name: "JobRegisterResponse",
  of: "JobRegisterResponse",
  without: ["JobID"],
  fields: { Warnings: WARNINGS, ...UNFILLED_FIELDS },
};

/** The reply to a registration or an evaluation. */
export function registerJson(reply: JobRegisterResponse): string {
  const { EvalID, EvalCreateIndex, JobModifyIndex, Index } = reply;
  const Warnings = warningsText(reply.Warnings);
  return JSON.stringify({ EvalID, EvalCreateIndex, JobModifyIndex, Warnings, Index, ...UNFILLED });
}

export const REGISTER_REPLY: Reply<JobRegisterResponse> = returning(REGISTERED, registerJson);

export const DEREGISTER_REPLY: Reply<JobRegisterResponse> = returning(
  {
    name: "JobDeregisterResponse",
    description: "The result of stopping a job.",
    of: "JobRegisterResponse",
    without: ["JobID"],
    fields: {
      VolumeEvalID: ["string", "Always empty: Nomad uses it for CSI volumes."],
      VolumeEvalIndex: ["int64", "Always 0: Nomad uses it for CSI volumes."],
      "Warnings?": NOT_REACHED,
      ...UNFILLED_FIELDS,
    },
  },
  deregisterJson,
);

function deregisterJson(reply: JobRegisterResponse): string {
  const { EvalID, EvalCreateIndex, JobModifyIndex, Index } = reply;
  // Nomad's reply has no `Warnings`, so the field appears only if a global stop has not reached every region.
  const Warnings = warningsText(reply.Warnings) || undefined;
  const volumes = { VolumeEvalID: "", VolumeEvalIndex: 0 };
  return JSON.stringify({ EvalID, EvalCreateIndex, JobModifyIndex, ...volumes, Index, ...UNFILLED, Warnings });
}

export const DEPLOYMENT_REPLY: Reply<DeploymentUpdateResponse> = returning(
  { name: "DeploymentUpdateResponse", of: "DeploymentUpdateResponse", fields: { "Warnings?": NOT_REACHED } },
  deploymentUpdateJson,
);

function deploymentUpdateJson(reply: DeploymentUpdateResponse): string {
  const { EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion = null, Index } = reply;
  // Nomad's reply has no `Warnings`. Only a global promotion can produce any.
  const Warnings = warningsText(reply.Warnings) || undefined;
  return JSON.stringify({ EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion, Index, Warnings });
}

export const PLAN: ObjectShape = {
  name: "JobPlanResponse",
  of: "JobPlanResponse",
  fields: { Warnings: WARNINGS, "Failover?": [STRINGS] },
};

export function planBody(reply: JobPlanResponse): HttpReply["body"] {
  return isLong(reply.Diff) ? diffChunks(reply.Diff, (Diff) => planJson({ ...reply, Diff })) : planJson(reply);
}

/** Matches Nomad's format: the warnings are one string, and `Failover`, which Nomad lacks, is omitted if empty. */
function planJson(reply: JobPlanResponse): string {
  const text = toJson("JobPlanResponse", { ...reply, Warnings: [] }).replace(',"Failover":null', "");
  return text.replace('"Warnings":null', () => `"Warnings":${JSON.stringify(warningsText(reply.Warnings))}`);
}

export const VALIDATE_REPLY: Reply<JobValidateResponse> = returning(
  { name: "JobValidateResponse", of: "JobValidateResponse", fields: { Warnings: WARNINGS } },
  validateJson,
);

function validateJson(reply: JobValidateResponse): string {
  const ValidationErrors = reply.ValidationErrors.length === 0 ? null : reply.ValidationErrors;
  return JSON.stringify({ ...reply, ValidationErrors, Warnings: warningsText(reply.Warnings) });
}

/** Formats warnings as Nomad does: a count, then a bullet for each. */
function warningsText(warnings: readonly string[]): string {
  if (warnings.length === 0) return "";
  const count = warnings.length === 1 ? "1 warning" : `${warnings.length} warnings`;
  return `${count}:\n\n${warnings.map((warning) => `* ${warning.trim()}`).join("\n")}`;
}
