// The child process that fetches one artifact. It does not inherit the agent's environment, and exits with the agent.
import { excerpt } from "../http-reply.ts";
import { type ArtifactRequest, fetchArtifact } from "./fetch-artifact.ts";

/** `problem` is the error message, and is absent on success. */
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
