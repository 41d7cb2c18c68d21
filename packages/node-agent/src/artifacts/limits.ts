import type { ArtifactLimits } from "../config.ts";

export const LIMITS: ArtifactLimits = {
  timeoutMs: 30 * 60_000,
  downloadBytesMax: 100 * 2 ** 30,
  unpackedBytesMax: 100 * 2 ** 30,
  filesMax: 4096,
};
