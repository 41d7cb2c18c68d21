import { describeCommand, newestFirst, planReplication, type ReplicationDeps, replicate } from "@steppe/federation";
import { SteppeError, toJson } from "@steppe/model";
import type { AclReplicationStatus, AclSharedResponse } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import { management } from "../access/rules.ts";
import { returning } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

/** Shorter than a forwarded request's timeout, so the status arrives even if the authoritative region is down. */
const STATUS_TIMEOUT_MS = 3_000;

const reply = returning<AclReplicationStatus>("AclReplicationStatus", (it) => toJson("AclReplicationStatus", it));

export const aclReplication = {
  shared: {
    kind: "read",
    summary: "Send replicated ACL objects, namespaces and node pools to another region",
    access: management,
    merged: false,
    fromReplica: false,
    http: false,
    handle: (_, call) => call.readTables(["acl", "namespaces", "node-pools"], sharedOf),
  },

  replication: {
    kind: "read",
    summary: "Compare this region's ACL objects with those of the authoritative region",
    access: management,
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/acl/replication", isSteppeOnly: true, reply },
    async handle(_, call, region) {
      await call.catchUp();
      if (region.config.region === region.config.acl.authoritativeRegion) return statusOf(region, "authoritative");
      try {
        const plan = await planReplication(partsOf(region), { signal: call.signal, timeoutMs: STATUS_TIMEOUT_MS });
        return statusOf(region, plan.losesWrites ? "paused" : "replicating", plan.commands.flatMap(describeCommand));
      } catch (error) {
        if (!(error instanceof SteppeError)) throw error;
        return { ...statusOf(region, "failing"), Error: error.message };
      }
    },
  },

  resumeReplication: {
    kind: "write",
    summary: "Resume paused replication, discarding objects that the authoritative region does not have",
    access: management,
    queueable: false,
    authoritative: false,
    http: { route: "PUT|POST /v1/acl/replication/resume", isSteppeOnly: true, reply },
    async handle(_, call, region) {
      const { region: name, acl } = region.config;
      if (name === acl.authoritativeRegion) {
        throw new SteppeError(
          "invalid",
          `region ${name} is authoritative; name the region whose replication is paused`,
        );
      }
      const plan = await planReplication(partsOf(region), call);
      // Replication pauses only if it would undo writes. Otherwise write nothing: this region's leader replicates, and
      // may have fetched newer objects than those in `plan`.
      if (!plan.losesWrites) return statusOf(region, "replicating");
      await replicate(plan, (kind) => region.writer.write(undefined, call, kind));
      return statusOf(region, "replicating", plan.commands.flatMap(describeCommand));
    },
  },
} satisfies Partial<Methods<"acl">>;

function partsOf({ config, view, forward }: Region): ReplicationDeps {
  return { config: config.acl, region: config.region, view, route: forward };
}

function statusOf({ config, view }: Region, Status: string, Changes: string[] = []): AclReplicationStatus {
  const regions = { Region: config.region, AuthoritativeRegion: config.acl.authoritativeRegion };
  return { ...regions, Revision: newestFirst(view.acl)[0]?.Number ?? 0, Status, Changes, Error: "" };
}

function sharedOf({ acl, namespaces, nodePools }: StateView): Omit<AclSharedResponse, "Meta"> {
  const Objects = {
    Policies: [...acl.policies.values()],
    Tokens: [...acl.tokens.values()].filter(({ Global }) => Global),
    Roles: [...acl.roles.values()],
    AuthMethods: [...acl.authMethods.values()],
    BindingRules: [...acl.bindingRules.values()],
    OneTimeTokens: [],
    Revisions: [...acl.revisions.values()],
  };
  return { Objects, Namespaces: [...namespaces.byName.values()], NodePools: [...nodePools.byName.values()] };
}
