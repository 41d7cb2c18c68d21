// The child process that fetches one artifact. It does not inherit the agent's environment, and exits with the agent.

import { messageOf } from "@steppe/model/text";
import { excerpt } from "@steppe/runtime/http-reply";
import { type ArtifactRequest, fetchArtifact } from "./fetch-artifact.ts";

/** `problem` is the error message, and is absent on success. */
export interface ArtifactResponse {
  readonly problem?: string;
}

process.once("disconnect", () => process.exit(1));
process.once("message", async (request: ArtifactRequest) => {
  const response = await fetchArtifact(request).then((): ArtifactResponse => ({}), failed);
  process.send?.(response, () => process.exit(0));
});

function failed(error: unknown): ArtifactResponse {
  return { problem: excerpt(messageOf(error)) };
}
