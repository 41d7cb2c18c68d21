import { fromJson, NODE_ELIGIBILITIES, type NodeEligibility, orderBy, own, quote, SteppeError } from "@steppe/model";
import type {
  DrainSpec,
  Node,
  NodeDrainRequest,
  NodeListRequest,
  NodeListResponse,
  NodeListStub,
  NodeWriteResponse,
  Outcome,
} from "@steppe/proto";
import { foundAt } from "@steppe/server";
import { on } from "../access/rules.ts";
import type { ListCall } from "../calls.ts";
import { boolField, type Fields, mapField, objectField, stringField } from "../http/body.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { allocationJson } from "../http/job-payload.ts";
import { boolParam, parseBool } from "../http/params.ts";
import { one, returning, rows, UNFILLED, UNFILLED_FIELDS } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import { requiredBody, writeOptions } from "../http/target.ts";
import type { Paging } from "../lists/paging.ts";
import { fullAllocation, nodeStub, shownNode } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import { foundAllocations } from "./allocations.ts";

const BY_NODE = { subject: ({ NodeID }: { readonly NodeID: string }) => NodeID };

const reply = returning({ name: "NodeWriteResponse", of: "NodeWriteResponse", fields: UNFILLED_FIELDS }, writtenJson);

export const NODE_PAGING: Paging<NodeListStub> = {
  filter: () => ({ message: "Node", row: { message: "NodeListStub", of: nodeStub } }),
  order: orderBy("ID"),
};

export const NODE_LIST_PARAMS = {
  Resources: ["resources", boolParam, "Include resources."],
  OS: ["os", boolParam, "Include the `os.name` attribute."],
} as const;

export const nodes: Methods<"nodes"> = {
  get: {
    kind: "read",
    summary: "Read a node",
    access: on("node", "read"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/node/{id}", id: "NodeID", reply: one("Node", "node not found") },
    handle: ({ NodeID }, call) =>
      call.read({ kind: "node", id: NodeID }, (view) => {
        const node = view.nodes.get(NodeID);
        return foundAt(view, "nodes", node?.ModifyIndex, { Node: node && shownNode(node) });
      }),
  },

  list: {
    kind: "list",
    summary: "List nodes",
    access: on("node", "read"),
    rows: "Nodes",
    paging: NODE_PAGING,
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/nodes", params: NODE_LIST_PARAMS, reply: rows("Nodes", "NodeListStub") },
    handle: (request, call) => listNodes(call, ({ ID }) => ID.startsWith(call.query.Prefix), request),
  },

  allocations: {
    kind: "list",
    summary: "List a node's allocations",
    access: on("node", "read"),
    rows: "Allocations",
    paging: false,
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/node/{id}/allocations",
      id: "NodeID",
      reply: rows("Allocations", "Allocation", allocationJson),
    },
    handle: ({ NodeID }, call) =>
      call.list({ kind: "node-allocations", id: NodeID }, (view, page) => {
        const all = [...view.nodes.allocationsOf(NodeID)];
        const readable = all.filter(({ Namespace }) => call.allows("namespace", Namespace, "read-job"));
        const index = view.nodes.get(NodeID)?.CreateIndex ?? view.indexes.changedAt("nodes");
        return foundAllocations(view, page, readable, index, (it) => fullAllocation(view, it));
      }),
  },

  drain: {
    kind: "write",
    summary: "Start a node drain, or cancel it if no DrainSpec is given",
    access: on("node", "write"),
    queueable: BY_NODE,
    authoritative: false,
    http: { route: "PUT|POST /v1/node/{id}/drain", id: "NodeID", body: "NodeDrainRequest", request: readDrain, reply },
    async handle({ NodeID, DrainSpec, MarkEligible, Meta }, call) {
      if (NodeID === "") throw new SteppeError("refused", "missing node ID for drain update");
      const command = { NodeID, DrainSpec, MarkEligible, Meta, AccessorID: call.author };
      return written(await call.write("UpdateNodeDrain", command));
    },
  },

  eligibility: {
    kind: "write",
    summary: "Set a node's scheduling eligibility",
    access: on("node", "write"),
    queueable: BY_NODE,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/node/{id}/eligibility",
      id: "NodeID",
      body: needing("NodeEligibilityRequest", "Eligibility"),
      async request(http) {
        const body = { message: "NodeUpdateEligibilityRequest", fields: await requiredBody(http) };
        return { Write: writeOptions(http, body), Eligibility: stringField(body.message, body.fields, "Eligibility") };
      },
      reply,
    },
    async handle({ NodeID, Eligibility }, call) {
      if (NodeID === "") throw new SteppeError("refused", "missing node ID for setting scheduling eligibility");
      if (!NODE_ELIGIBILITIES.includes(Eligibility as NodeEligibility)) {
        throw new SteppeError("refused", `invalid scheduling eligibility ${quote(Eligibility)}`);
      }
      return written(await call.write("UpdateNodeEligibility", { NodeID, Eligibility }));
    },
  },

  evaluate: {
    kind: "write",
    summary: "Create evaluations for system jobs and for jobs with allocations on a node",
    access: on("node", "write"),
    queueable: BY_NODE,
    authoritative: false,
    http: { route: "PUT|POST /v1/node/{id}/evaluate", id: "NodeID", reply },
    async handle({ NodeID }, call) {
      if (NodeID === "") throw new SteppeError("refused", "missing node ID for evaluation");
      return written(await call.write("EvaluateNode", { NodeID }));
    },
  },

  purge: {
    kind: "write",
    summary: "Purge a node; its allocations are lost",
    access: on("node", "write"),
    queueable: BY_NODE,
    authoritative: false,
    http: { route: "PUT|POST /v1/node/{id}/purge", id: "NodeID", reply },
    async handle({ NodeID }, call) {
      if (NodeID === "") throw new SteppeError("refused", "missing node IDs for client deregistration");
      return written(await call.write("DeregisterNodes", { NodeIDs: [NodeID] }));
    },
  },
};

/** The shared handler of node lists. The calling method must declare `paging: NODE_PAGING`. */
export function listNodes(
  call: ListCall<NodeListResponse>,
  where: (node: Node) => boolean,
  shown: Pick<NodeListRequest, "Resources" | "OS">,
): Promise<NodeListResponse> {
  const row = (node: Node) => nodeStub(node, shown);
  return call.listTable("nodes", (view, page) => {
    const all = view.nodes.nodes.filter((node) => node !== undefined);
    return page(all, { where, row });
  });
}

function written({ EvalIDs, EvalCreateIndex, Index }: Outcome): NodeWriteResponse {
  return { EvalIDs, EvalCreateIndex, NodeModifyIndex: Index, Index };
}

function writtenJson({ EvalIDs: ids, EvalCreateIndex, NodeModifyIndex, Index }: NodeWriteResponse): string {
  const EvalIDs = ids.length === 0 ? null : ids;
  return JSON.stringify({ EvalIDs, EvalCreateIndex, NodeModifyIndex, Index, ...UNFILLED });
}

/** Nomad's API clients before 0.8 send `?enable=` and no body. */
async function readDrain(http: HttpRequest): Promise<Partial<NodeDrainRequest>> {
  const message = "NodeUpdateDrainRequest";
  const { enable = "" } = http.params;
  const fields = enable === "" ? await requiredBody(http) : { DrainSpec: olderSpec(enable) };
  const given = objectOrUndefined(message, fields, "DrainSpec");
  return {
    Write: writeOptions(http, { message, fields }),
    DrainSpec: given && fromJson<DrainSpec>("DrainSpec", given, `${message}.DrainSpec`),
    MarkEligible: boolField(message, fields, "MarkEligible"),
    Meta: mapField(message, fields, "Meta"),
  };
}

/** Converts the legacy `?enable=`. That drain stopped all allocations at once, as a negative deadline does. */
function olderSpec(enable: string): Fields | null {
  const enabled = parseBool(enable);
  if (enabled === undefined) throw new SteppeError("invalid", "invalid enable value");
  return enabled ? { Deadline: -1e9 } : null;
}

function objectOrUndefined(message: string, fields: Fields, name: string): Fields | undefined {
  const isGiven = Object.keys(fields).some(
    (key) => key.toLowerCase() === name.toLowerCase() && own(fields, key) !== null,
  );
  return isGiven ? objectField(message, fields, name) : undefined;
}
