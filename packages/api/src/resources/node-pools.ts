import { sharedTables } from "@steppe/federation";
import { fromJson, multiError, orderBy, parseDuration, quote, SteppeError } from "@steppe/model";
import type { NodePool, NodePoolGetResponse, NodePoolJobsRequest } from "@steppe/proto";
import { foundAt } from "@steppe/server";
import { type AccessRule, allOf, anybody, may, on } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { boolParam } from "../http/params.ts";
import { noBody, one, rows } from "../http/replies.ts";
import { requiredBody } from "../http/target.ts";
import type { ApiRequest } from "../messages.ts";
import type { Methods } from "../method.ts";
import { JOB_PAGING, listJobs } from "./job-reads.ts";
import { listNodes, NODE_LIST_PARAMS, NODE_PAGING } from "./nodes.ts";

const VALID_NAME = /^[a-zA-Z0-9-_]{1,128}$/;
const DESCRIPTION_MAX = 256;
const DEFAULT_IDENTITY_TTL_NS = 24 * 3600e9;
const ALGORITHMS: readonly string[] = ["", "binpack", "spread"];
const BUILT_IN: readonly string[] = ["all", "default"];

const mayRead: AccessRule<{ readonly Name: string }> = (access, { Name }) => access.require("node_pool", Name, "read");

export const nodePools: Methods<"nodePools"> = {
  get: {
    kind: "read",
    summary: "Read a node pool",
    access: mayRead,
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/node/pool/{id}", id: "Name", reply: one("NodePool", "node pool not found") },
    handle: ({ Name }, call) => readPool(call, Name),
  },

  list: {
    kind: "list",
    summary: "List node pools",
    access: anybody,
    rows: "NodePools",
    paging: { filter: "NodePool", order: orderBy("Name") },
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/node/pools", reply: rows("NodePools", "NodePool") },
    handle(_, call) {
      const where = ({ Name }: NodePool) =>
        Name.startsWith(call.query.Prefix) && call.allows("node_pool", Name, "read");
      return call.listTable("node-pools", (view, page) =>
        page(view.nodePools.byName.values(), { where, row: shownPool }),
      );
    },
  },

  nodes: {
    kind: "list",
    summary: "List a pool's nodes",
    access: allOf(on("node", "read"), mayRead),
    rows: "Nodes",
    paging: NODE_PAGING,
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/node/pool/{id}/nodes",
      id: "Name",
      params: NODE_LIST_PARAMS,
      check: noPrefix,
      reply: rows("Nodes", "NodeListStub"),
    },
    handle: ({ Name, ...shown }, call) =>
      listNodes(call, (node) => Name === "all" || (node.NodePool || "default") === Name, shown),
  },

  jobs: {
    kind: "list",
    summary: "List a pool's jobs",
    access: allOf<NodePoolJobsRequest>(mayRead, may("list-jobs")),
    rows: "Jobs",
    paging: JOB_PAGING,
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/node/pool/{id}/jobs",
      id: "Name",
      params: { Meta: ["meta", boolParam, "Include each job's metadata."] },
      check: noPrefix,
      reply: rows("Jobs", "JobListStub"),
    },
    handle: ({ Name, Meta }, call) => listJobs(call, Meta, (job) => job.NodePool === Name),
  },

  upsert: {
    kind: "write",
    summary: "Create or update a node pool",
    access(access, { NodePools }) {
      for (const { Name } of NodePools) access.require("node_pool", Name, "write");
    },
    queueable: { subject: ({ NodePools }) => NodePools.map(({ Name }) => Name).join(", ") },
    authoritative: {
      when: () => true,
      readBack: ({ NodePools }, call) => Promise.allSettled([readPool(call, NodePools[0]?.Name)]),
    },
    http: {
      route: ["PUT|POST /v1/node/pools", "PUT|POST /v1/node/pool/{id}"],
      body: "NodePool",
      request: async (http) => ({ NodePools: [await poolInBody(http)] }),
      reply: noBody,
    },
    handle({ NodePools: given }, call, region) {
      if (given.length === 0) throw new SteppeError("invalid", "must specify at least one node pool");
      for (const pool of given) validate(pool);
      const NodePools = region.config.acl.enabled ? given.map((it) => sharedTables(region).pools.asShared(it)) : given;
      return call.write("UpsertNodePools", { NodePools, OnlyNew: false });
    },
  },

  delete: {
    kind: "write",
    summary: "Delete a node pool that is not in use in the region",
    access(access, { Names }) {
      for (const name of Names) access.require("node_pool", name, "delete");
    },
    queueable: { subject: ({ Names }) => Names.join(", ") },
    authoritative: {
      when: ({ Names }, region) => !Names.every((name) => sharedTables(region).pools.isOwn(name)),
      readBack: ({ Names }, call) => Promise.allSettled([readPool(call, Names[0])]),
    },
    http: { route: "DELETE /v1/node/pool/{id}", request: ({ id }) => ({ Names: [id] }), reply: noBody },
    handle({ Names }, call, { config }) {
      if (Names.length === 0) throw new SteppeError("invalid", "must specify at least one node pool to delete");
      if (Names.includes("")) throw new SteppeError("invalid", "node pool name is empty");
      return call.write("DeleteNodePools", { Names, Region: config.region });
    },
  },
};

function readPool(call: ReadCall, name = ""): Promise<NodePoolGetResponse> {
  return call.read({ kind: "node-pool", id: name }, (view) => {
    const pool = view.nodePools.get(name);
    return foundAt(view, "node-pools", pool?.ModifyIndex, { NodePool: pool && shownPool(pool) });
  });
}

/** Fills in the default TTL on read. Storing it would make pools differ between servers of different releases. */
function shownPool(pool: NodePool): NodePool {
  return { ...pool, NodeIdentityTTL: pool.NodeIdentityTTL || DEFAULT_IDENTITY_TTL_NS };
}

/** Rejects `?prefix`, which is ambiguous here: it could match the pool, or the pool's nodes or jobs. */
function noPrefix({ Query }: ApiRequest): void {
  if (Query?.Prefix) throw new SteppeError("invalid", "prefix argument not allowed");
}

async function poolInBody(http: HttpRequest): Promise<NodePool> {
  const pool = fromJson<NodePool>("NodePool", withTtlInNanoseconds(await requiredBody(http)));
  if (http.id === "" || pool.Name === http.id) return pool;
  throw new SteppeError("invalid", "Node pool name does not match request path");
}

/** `NodeIdentityTTL` may also be a duration string, such as "24h". */
function withTtlInNanoseconds(fields: Readonly<Record<string, unknown>>): object {
  const { NodeIdentityTTL: text } = fields;
  if (typeof text !== "string") return fields;
  const NodeIdentityTTL = parseDuration(text || "0s");
  if (NodeIdentityTTL === undefined) throw new SteppeError("invalid", `time: invalid duration ${JSON.stringify(text)}`);
  return { ...fields, NodeIdentityTTL };
}

function validate({ Name, Description, SchedulerConfiguration }: NodePool): void {
  const reasons: string[] = [];
  if (!VALID_NAME.test(Name)) reasons.push(`invalid name ${quote(Name)}, must match regex ${VALID_NAME.source}`);
  if (Buffer.byteLength(Description) > DESCRIPTION_MAX) reasons.push(`description longer than ${DESCRIPTION_MAX}`);
  const algorithm = SchedulerConfiguration?.SchedulerAlgorithm ?? "";
  if (!ALGORITHMS.includes(algorithm)) reasons.push(`invalid scheduler algorithm: ${algorithm}`);
  if (reasons.length > 0) throw new SteppeError("invalid", `invalid node pool ${quote(Name)}: ${multiError(reasons)}`);
  if (BUILT_IN.includes(Name)) throw new SteppeError("invalid", `modifying node pool ${quote(Name)} is not allowed`);
}
