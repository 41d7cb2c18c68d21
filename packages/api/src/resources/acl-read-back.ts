// An ACL write takes effect in the authoritative region. The region that forwarded it acknowledges it only once its own
// log has it too, so that the caller's next request sees it on any server of that region.
import { MILLISECOND, SteppeError } from "@steppe/model";
import { type AclTokenResponse, type AclWriteResponse, QueryOptions } from "@steppe/proto";
import { foundIn } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { ReadCall } from "../calls.ts";
import type { Region } from "../region.ts";

type IsReplicated = (acl: StateView["acl"]) => boolean;

/** A write's revision is replicated after its content, so it also stands for deletions. */
export function hasRevisionOf({ Written }: AclWriteResponse): IsReplicated {
  const written = Written?.Revisions ?? [];
  return ({ revisions }) => written.every((it) => (revisions.get(it.ID)?.Number ?? 0) >= it.Number);
}

export function hasTokenOf({ Token }: AclTokenResponse): IsReplicated {
  return ({ tokens }) => Token?.Global !== true || tokens.has(Token.AccessorID);
}

/** Rejects with `timeout` after half of the call's time, early enough for a region that forwarded the call to hear why. */
export async function untilReplicated(isReplicated: IsReplicated, call: ReadCall, region: Region): Promise<void> {
  const { view, reader, clock } = region;
  const endMs = clock.monotonicMs() + call.timeoutMs / 2;
  while (!isReplicated(view.acl)) {
    const leftMs = endMs - clock.monotonicMs();
    if (leftMs <= 0) throw notReplicated(region);
    const query = QueryOptions.create({
      AllowStale: true,
      MinQueryIndex: Math.max(1, view.index),
      MaxQueryTime: leftMs * MILLISECOND,
    });
    await reader
      .read(query, call, { kind: "table", id: "acl" }, (it) => foundIn(it, ["acl"], undefined))
      .catch((error: unknown) => {
        // `no-quorum` would tell the caller that nothing was written.
        throw error instanceof SteppeError ? notReplicated(region) : error;
      });
  }
}

function notReplicated({ config: { region, acl } }: Region): SteppeError {
  return new SteppeError(
    "timeout",
    `the write took effect in region ${acl.authoritativeRegion}, but region ${region} has not replicated it yet; ` +
      "see `steppe acl replication status`",
  );
}
