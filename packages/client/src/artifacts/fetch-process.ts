// The process that fetches one artifact: it has nothing of the agent's environment, and ends with the agent.
import { excerpt } from "../http-reply.ts";
import { type ArtifactRequest, fetchArtifact } from "./fetch-artifact.ts";

/** Undefined: it is there. */
export interface ArtifactAnswer {
  readonly problem?: string;
}

process.once("disconnect", () => process.exit(1));
process.once("message", async (request: ArtifactRequest) => {
  const answer = await fetchArtifact(request).then((): ArtifactAnswer => ({}), failed);
  process.send?.(answer, () => process.exit(0));
});

function failed(error: unknown): ArtifactAnswer {
  return { problem: excerpt(error instanceof Error ? error.message : String(error)) };
}
