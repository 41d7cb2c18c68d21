import { type Clock, diffJobs, type Service, SteppeError } from "@steppe/model";
import type { Job, JobDiff, JobsDefinition, JobVersionsRequest } from "@steppe/proto";
import {
  foundAt,
  inSlices,
  namespaceOf,
  type Reader,
  refuseIfRejecting,
  registerReply,
  type Writer,
} from "@steppe/server";
import { jobKey } from "@steppe/state";

type Methods = "versions" | "revert" | "stable" | "tag" | "submission";

/** Characters of a tag's description; Nomad's limit. */
const DESCRIPTION_MAX = 1000;

/** Versions of this region's jobs: what they were, their names, and going back to them. */
export function createJobVersions(
  reader: Reader,
  writer: Writer,
  clock: Clock,
): Pick<Service<JobsDefinition>, Methods> {
  return {
    async versions(request, call) {
      const key = { kind: "job", id: jobKey(namespaceOf(request.Query), request.JobID) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const versions = view.jobs.byKey.get(key.id)?.versions ?? [];
        // An older version that is tagged changes without the newest one.
        const newest = versions.reduce((index, { ModifyIndex }) => Math.max(index, ModifyIndex), 0);
        return foundAt(view, "jobs", newest || undefined, [...versions].reverse());
      });
      const Diffs: JobDiff[] = [];
      for (const [older, newer] of request.Diffs ? comparedOf(value, request) : []) {
        Diffs.push(await inSlices(diffJobs(older, newer), clock));
      }
      return { Versions: value, Diffs, Meta: meta };
    },

    async submission(request, call) {
      const key = { kind: "job", id: jobKey(namespaceOf(request.Query), request.JobID) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const job = view.jobs.byKey.get(key.id);
        return foundAt(
          view,
          "jobs",
          job?.job.JobModifyIndex,
          job?.submissions.find(({ Version }) => Version === request.Version),
        );
      });
      return { Submission: value, Meta: meta };
    },

    async tag({ Write, JobID, Name, Version, Description, Remove }, call) {
      if (JobID === "") throw new SteppeError("invalid", "missing job ID for tagging a version");
      if (Name === "") throw new SteppeError("invalid", "missing tag name");
      const length = Array.from(Description).length;
      if (length > DESCRIPTION_MAX) {
        const limit = `under ${DESCRIPTION_MAX} characters, currently ${length}`;
        throw new SteppeError("invalid", `Tagged version description must be ${limit}`);
      }
      const value = { Namespace: namespaceOf(Write), JobID, Name, Version, Description, Remove };
      const { VersionTag, Index } = await writer.write(Write, call, { $case: "TagJobVersion", value });
      const { Name: name = "", Description: description = "", TaggedTime = 0 } = VersionTag ?? {};
      return { Name: name, Description: description, TaggedTime, Index };
    },

    async revert(request, call) {
      refuseIfRejecting(reader.view, call);
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID for revert");
      const { JobID, JobVersion, EnforcePriorVersion } = request;
      const value = { Namespace: namespaceOf(request.Write), JobID, JobVersion, EnforcePriorVersion };
      return registerReply(await writer.write(request.Write, call, { $case: "RevertJob", value }));
    },

    async stable(request, call) {
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID for marking job as stable");
      const { JobID, JobVersion, Stable } = request;
      const value = { Namespace: namespaceOf(request.Write), JobID, JobVersion, Stable };
      const { Index } = await writer.write(request.Write, call, { $case: "SetJobStability", value });
      return { Index };
    },
  };
}

type Compared = readonly [older: Job | undefined, newer: Job];

/** Newest first, as the versions are. Throws `not-found` when there is no version to compare with. */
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
