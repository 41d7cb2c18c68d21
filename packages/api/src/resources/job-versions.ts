import { diffJobs, isRegionalJob, regionsOf, SteppeError, toJson } from "@steppe/model";
import type {
  Job,
  JobDiff,
  JobRegisterResponse,
  JobRevertRequest,
  JobTagRequest,
  JobTagResponse,
  JobVersionsRequest,
  QueryMeta,
} from "@steppe/proto";
import { foundAt, inSlices, refuseIfRejecting, requireJobRights } from "@steppe/server";
import { jobKey } from "@steppe/state";
import { allOf, may } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import { checked } from "../guarded-reader.ts";
import { diffChunks } from "../http/diff-chunks.ts";
import { type HttpRequest, textReply } from "../http/exchange.ts";
import { idParts } from "../http/id-parts.ts";
import { jobPayload } from "../http/job-payload.ts";
import { REGISTER_REPLY } from "../http/job-replies.ts";
import { META_FIELDS, metaFields } from "../http/meta.ts";
import { boolParam, type Params, textParam } from "../http/params.ts";
import { fields, one, returning, UNFILLED, UNFILLED_FIELDS } from "../http/replies.ts";
import { needing, type ObjectShape, orNull } from "../http/shape.ts";
import { readWrite } from "../http/target.ts";
import { wholeIfShort } from "../http/whole-if-short.ts";
import type { Methods } from "../method.ts";
import { registerMultiregion } from "../multiregion/register.ts";
import { submissionOfVersion } from "../multiregion/submission.ts";
import type { Region } from "../region.ts";
import { BY_JOB } from "./job-registration.ts";

/** The maximum length of a tag's description in characters, as in Nomad. */
const DESCRIPTION_MAX = 1000;

const VERSIONS: ObjectShape = {
  name: "JobVersionsResponse",
  description: "The stored versions of a job.",
  fields: {
    Versions: [{ list: "Job" }, "Newest first."],
    Diffs: [
      orNull({ list: "JobDiff" }),
      "With `diffs`: how each version differs from the one that it is compared with.",
    ],
    ...META_FIELDS,
  },
};

const TAG_REPLY = returning({ name: "JobTagResponse", of: "JobTagResponse", fields: UNFILLED_FIELDS }, tagJson);

export const jobVersions = {
  versions: {
    kind: "read",
    summary: "List a job's versions",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/versions",
      id: "JobID",
      params: {
        Diffs: ["diffs", boolParam, "Include the diff between versions."],
        DiffTag: ["diff_tag", textParam, "Compare each version with the version that has this tag."],
        DiffVersion: [
          "diff_version",
          ({ diff_version }) => versionParam(diff_version),
          "Compare each version with this version.",
        ],
      },
      reply: returning(VERSIONS, ({ Versions, Diffs, Meta }) => {
        if (Versions.length === 0) return textReply(404, "job versions not found");
        return wholeIfShort(versionsChunks(Versions, Diffs, Meta));
      }),
    },
    async handle(request, call) {
      const { Versions, Meta } = await call.read({ kind: "job", id: jobKey(call.namespace, request.JobID) }, (view) => {
        const versions = view.jobs.get(call.namespace, request.JobID)?.versions ?? [];
        // Use the highest index of all versions, because tagging an older version does not change the newest.
        const newest = versions.reduce((index, { ModifyIndex }) => Math.max(index, ModifyIndex), 0);
        return foundAt(view, "jobs", newest || undefined, { Versions: versions.toReversed() });
      });
      const Diffs: JobDiff[] = [];
      for (const [older, newer] of request.Diffs ? comparedOf(Versions, request) : []) {
        Diffs.push(withoutAnnotations(await inSlices(checked(diffJobs(older, newer), call.heap), call.clock)));
      }
      return { Versions, Diffs, Meta };
    },
  },

  submission: {
    kind: "read",
    summary: "Read the source submitted with a job version",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/submission",
      id: "JobID",
      params: { Version: ["version", submittedVersion, "Job version. Required."] },
      reply: one("Submission", "job source not found", "JobSubmission"),
    },
    handle: ({ JobID, Version }, call) =>
      call.read({ kind: "job", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID);
        const Submission = job?.submissions.find((it) => it.Version === Version);
        return foundAt(view, "jobs", job?.job.JobModifyIndex, { Submission });
      }),
  },

  tag: {
    kind: "write",
    summary: "Tag a version, or remove its tag: /v1/job/<id>/versions/<name>/tag",
    access: may("submit-job", "tag-job-version"),
    queueable: BY_JOB,
    authoritative: false,
    http: [
      {
        route: "PUT|POST /v1/job/{id}/tag",
        summary: "Tag a version of a job; the ID is `JOB/versions/TAG`",
        body: { name: "JobTagRequest", of: "JobTagRequest", only: ["Version", "Description"] },
        async request(http) {
          const names = namesOf(http);
          return { ...(await readWrite<JobTagRequest>(http, "JobTagRequest")), ...names, Remove: false };
        },
        reply: TAG_REPLY,
      },
      {
        route: "DELETE /v1/job/{id}/tag",
        name: "jobs.untag",
        summary: "Remove a tag from a job; the ID is `JOB/versions/TAG`",
        request: (http) => ({ ...namesOf(http), Remove: true }),
        reply: TAG_REPLY,
      },
    ],
    async handle({ JobID, Name, Version, Description, Remove }, call) {
      if (JobID === "") throw new SteppeError("invalid", "missing job ID for tagging a version");
      if (Name === "") throw new SteppeError("invalid", "missing tag name");
      const length = Array.from(Description).length;
      if (length > DESCRIPTION_MAX) {
        const limit = `under ${DESCRIPTION_MAX} characters, currently ${length}`;
        throw new SteppeError("invalid", `Tagged version description must be ${limit}`);
      }
      const value = { Namespace: call.namespace, JobID, Name, Version, Description, Remove };
      const { VersionTag, Index } = await call.write("TagJobVersion", value);
      return { Name: "", Description: "", TaggedTime: 0, ...VersionTag, Index };
    },
  },

  revert: {
    kind: "write",
    summary: "Revert a job to an older version",
    access: allOf(may("submit-job", "revert-job"), (access, { Global }: JobRevertRequest) =>
      Global ? access.requireGlobal() : undefined,
    ),
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/revert",
      body: needing("JobRevertRequest", "JobID", "JobVersion"),
      check: sameId,
      reply: REGISTER_REPLY,
    },
    async handle(request, call, region) {
      const { JobID, JobVersion, EnforcePriorVersion, Global } = request;
      refuseIfRejecting(call.view, call);
      if (JobID === "") throw new SteppeError("refused", "missing job ID for revert");
      const reverted = Global ? await revertGlobally(request, call, region) : undefined;
      if (reverted !== undefined) return reverted;
      const outcome = await call.write("RevertJob", {
        Namespace: call.namespace,
        JobID,
        JobVersion,
        EnforcePriorVersion,
      });
      const job = call.view.jobs.get(call.namespace, JobID)?.job;
      if (job === undefined || (Global ? isRegionalJob(job) : regionsOf(job).length < 2)) return outcome;
      const remedy = Global
        ? "that version is not a multiregion job"
        : "use -global to revert it in all of its regions";
      return { ...outcome, Warnings: [`the job was reverted in region "${job.Region}" alone; ${remedy}`] };
    },
  },

  stable: {
    kind: "write",
    summary: "Mark a version as stable or unstable",
    access: may("submit-job", "stable-job"),
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/stable",
      body: needing("JobStabilityRequest", "JobID", "JobVersion"),
      check: sameId,
      reply: fields("Index"),
    },
    handle({ JobID, JobVersion, Stable }, call) {
      if (JobID === "") throw new SteppeError("refused", "missing job ID for marking job as stable");
      return call.write("SetJobStability", { Namespace: call.namespace, JobID, JobVersion, Stable });
    },
  },
} satisfies Partial<Methods<"jobs">>;

/**
 * Reverts a multiregion job in all its regions. Returns undefined if the version is not a multiregion job, or the
 * revert is impossible. The caller then proposes an ordinary revert, so that the state machine returns the error or,
 * for a retried request, the result of its first attempt.
 */
async function revertGlobally(
  { JobID, JobVersion, EnforcePriorVersion }: JobRevertRequest,
  call: WriteCall,
  region: Region,
): Promise<JobRegisterResponse | undefined> {
  const entry = call.view.jobs.get(call.namespace, JobID);
  const version = entry?.version(JobVersion);
  if (entry === undefined || version === undefined || !isRegionalJob(version)) return undefined;
  const { Version, JobModifyIndex } = entry.job;
  if (JobVersion === Version || (EnforcePriorVersion ?? Version) !== Version) return undefined;
  if (call.access !== undefined) requireJobRights(call.access, version);
  const options = {
    EnforceIndex: EnforcePriorVersion !== undefined,
    JobModifyIndex,
    EvalPriority: 0,
    PreserveResources: false,
    Submission: entry.submissions.find((it) => it.Version === JobVersion),
    mayStartHere: false,
  };
  return await registerMultiregion(await submissionOfVersion(entry, version, call, region), options, call, region);
}

/** Removes annotations such as "forces create": they belong in plans, not in the version history. */
function withoutAnnotations(diff: JobDiff): JobDiff {
  for (const { Fields, Tasks } of diff.TaskGroups) for (const it of [...Fields, ...Tasks]) it.Annotations = [];
  return diff;
}

type Compared = readonly [older: Job | undefined, newer: Job];

/** The pairs of versions to diff, newest first. Throws `not-found` if the requested base version does not exist. */
function comparedOf(versions: readonly Job[], { DiffTag, DiffVersion }: JobVersionsRequest): Compared[] {
  if (versions.length === 0) return [];
  if (DiffTag === "" && DiffVersion === undefined) {
    return versions.slice(0, -1).map((job, i) => [versions[i + 1], job]);
  }
  const base = versions.find(({ Version, VersionTag }) =>
    DiffTag === "" ? Version === DiffVersion : VersionTag?.Name === DiffTag,
  );
  if (base === undefined) {
    const what = DiffTag === "" ? `version ${DiffVersion}` : `tag ${JSON.stringify(DiffTag)}`;
    throw new SteppeError("not-found", `${what} not found`);
  }
  return versions.filter((job) => job !== base).map((job) => [base, job]);
}

function* versionsChunks(versions: readonly Job[], diffs: readonly JobDiff[], meta: QueryMeta | undefined) {
  for (const [i, job] of versions.entries()) yield `${i === 0 ? '{"Versions":[' : ","}${jobPayload(job).text}`;
  for (const [i, diff] of diffs.entries()) {
    yield i === 0 ? '],"Diffs":[' : ",";
    yield* diffChunks(diff, (some) => toJson("JobDiff", some));
  }
  yield `],${diffs.length === 0 ? '"Diffs":null,' : ""}${metaFields(meta)}}`;
}

function versionParam(text: string | undefined): number | undefined {
  if (text === undefined || text === "") return undefined;
  const version = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(version)) return version;
  const cause = `strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `Failed to parse value of "diff_version" (${text}) as a uint64: ${cause}`);
}

function submittedVersion({ version = "" }: Params): number {
  if (/^\d+$/.test(version) && Number.isSafeInteger(Number(version))) return Number(version);
  throw new SteppeError("invalid", "Unable to parse job submission version parameter");
}

/** Parses `<job>/versions/<name>`. */
function namesOf(http: HttpRequest): { JobID: string; Name: string } {
  const parts = idParts(http);
  const [JobID, Name] = [parts.slice(0, -2).join("/"), parts.at(-1)];
  if (JobID === "" || parts.at(-2) !== "versions" || !Name)
    throw new SteppeError("not-found", "invalid job tag endpoint");
  return { JobID, Name };
}

function tagJson({ Name, Description, TaggedTime, Index }: JobTagResponse): string {
  return JSON.stringify({ Name, Description, TaggedTime, Index, ...UNFILLED });
}

/** The body has to name the same job as the path. */
function sameId({ JobID }: { readonly JobID: string }, { id }: HttpRequest): void {
  if (JobID === "") throw new SteppeError("invalid", "JobID must be specified");
  if (JobID !== id) throw new SteppeError("invalid", "Job ID does not match");
}
