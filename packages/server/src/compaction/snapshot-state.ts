import type { LogIdentity, SnapshotMeta } from "@steppe/log";
import { STEPPE_VERSION } from "@steppe/model/version";
import type { SnapshotHeader } from "@steppe/proto";
import { SnapshotDecoder, type State } from "@steppe/state";

/** Decodes the state from a streamed snapshot. Rejects on a read error or a decoding error. */
export async function decodeSnapshotChunks(chunks: AsyncIterable<Uint8Array>): Promise<State> {
  const decoder = new SnapshotDecoder();
  for await (const chunk of chunks) decoder.push(chunk);
  return decoder.finish();
}

export function aboutOf(state: State, region: string, { epoch, id, base }: LogIdentity): SnapshotMeta {
  const { index, time, digest } = state;
  return { index, region, digest: digest.value, time, log: { epoch, id, base }, version: STEPPE_VERSION };
}

export function aboutHeader(header: SnapshotHeader, region: string, { epoch, id, base }: LogIdentity): SnapshotMeta {
  const { Index: index, Time: time, Digest: digest } = header;
  return { index, region, digest, time, log: { epoch, id, base }, version: STEPPE_VERSION };
}
