import { describeCommand, newestFirst, planReplication, type ReplicationParts, replicate } from "@steppe/federation";
import { type Call, type Service, SteppeError } from "@steppe/model";
import type { AclDefinition, AclReplicationStatus } from "@steppe/proto";
import type { Writer } from "@steppe/server";

/** Below the time that a forwarded request has, so that the status of a region arrives when its source is down. */
const STATUS_TIMEOUT_MS = 3_000;

/** How this region's copy stands against the authoritative region, and the operator's decision where they diverge. */
export function createAclReplication(
  parts: ReplicationParts,
  writer: Writer,
  catchUp: (call: Call) => Promise<unknown>,
): Pick<Service<AclDefinition>, "replication" | "resumeReplication"> {
  const { region, config, view } = parts;
  const isAuthoritative = region === config.authoritativeRegion;
  const status = (Status: string, Changes: string[] = [], reason = ""): AclReplicationStatus => ({
    Region: region,
    AuthoritativeRegion: config.authoritativeRegion,
    Revision: newestFirst(view.acl)[0]?.Number ?? 0,
    Status,
    Changes,
    Error: reason,
  });

  return {
    async replication(_request, call) {
      await catchUp(call);
      if (isAuthoritative) return status("authoritative");
      try {
        const plan = await planReplication(parts, { signal: call.signal, timeoutMs: STATUS_TIMEOUT_MS });
        return status(plan.losesWrites ? "paused" : "replicating", plan.commands.flatMap(describeCommand));
      } catch (error) {
        if (!(error instanceof SteppeError)) throw error;
        return status("failing", [], error.message);
      }
    },

    async resumeReplication(_request, call) {
      if (isAuthoritative) {
        throw new SteppeError(
          "invalid",
          `region ${region} is authoritative; name the region whose replication is paused`,
        );
      }
      await catchUp(call);
      const plan = await planReplication(parts, call);
      // The leader is replicating then, and may have something newer than this plan.
      if (!plan.losesWrites) return status("replicating");
      await replicate(plan, (kind) => writer.write(undefined, call, kind));
      return status("replicating", plan.commands.flatMap(describeCommand));
    },
  };
}
