// The replies to writes on jobs, in Nomad's form.

import { toJson } from "@steppe/model";
import type {
  DeploymentUpdateResponse,
  JobPlanResponse,
  JobRegisterResponse,
  JobValidateResponse,
} from "@steppe/proto";
import { diffPieces, isLong } from "./diff-pieces.ts";
import type { HttpReply } from "./exchange.ts";
import { UNFILLED } from "./replies.ts";

/** The reply to a registration or an evaluation. */
export function registerJson(reply: JobRegisterResponse): string {
  const { EvalID, EvalCreateIndex, JobModifyIndex, Index } = reply;
  const Warnings = warningsText(reply.Warnings);
  return JSON.stringify({ EvalID, EvalCreateIndex, JobModifyIndex, Warnings, Index, ...UNFILLED });
}

export function deregisterJson(reply: JobRegisterResponse): string {
  const { EvalID, EvalCreateIndex, JobModifyIndex, Index } = reply;
  // Nomad has no place for them here; they come only where a stop of all regions has not reached all.
  const Warnings = warningsText(reply.Warnings) || undefined;
  const volumes = { VolumeEvalID: "", VolumeEvalIndex: 0 };
  return JSON.stringify({ EvalID, EvalCreateIndex, JobModifyIndex, ...volumes, Index, ...UNFILLED, Warnings });
}

export function promoteJson(reply: DeploymentUpdateResponse): string {
  const { EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion = null, Index } = reply;
  // As with a stop, only a global promotion has any.
  const Warnings = warningsText(reply.Warnings) || undefined;
  return JSON.stringify({ EvalID, EvalCreateIndex, DeploymentModifyIndex, RevertedJobVersion, Index, Warnings });
}

export function planBody(reply: JobPlanResponse): HttpReply["body"] {
  return isLong(reply.Diff) ? diffPieces(reply.Diff, (Diff) => planJson({ ...reply, Diff })) : planJson(reply);
}

/** Nomad shows warnings as one text, and knows no failover. */
function planJson(reply: JobPlanResponse): string {
  const text = toJson("JobPlanResponse", { ...reply, Warnings: [] }).replace(',"Failover":null', "");
  return text.replace('"Warnings":null', () => `"Warnings":${JSON.stringify(warningsText(reply.Warnings))}`);
}

export function validateJson(reply: JobValidateResponse): string {
  const ValidationErrors = reply.ValidationErrors.length === 0 ? null : reply.ValidationErrors;
  return JSON.stringify({ ...reply, ValidationErrors, Warnings: warningsText(reply.Warnings) });
}

/** One text, as the API shows them: a count and a bullet each. */
function warningsText(warnings: readonly string[]): string {
  if (warnings.length === 0) return "";
  const count = warnings.length === 1 ? "1 warning" : `${warnings.length} warnings`;
  return `${count}:\n\n${warnings.map((warning) => `* ${warning.trim()}`).join("\n")}`;
}
