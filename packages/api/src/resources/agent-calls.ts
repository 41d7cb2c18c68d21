// Calls that a region passes on to one of its node agents or servers. Their many routes are in the `http` package.

import type { Access } from "@steppe/access";
import { fromJson, own } from "@steppe/model";
import type { ClientCallRequest, HostVolume } from "@steppe/proto";
import { type AccessRule, anybody, management, ofAllocation } from "../access/rules.ts";
import { parseObject } from "../http/body.ts";
import type { Methods } from "../method.ts";

/** The namespace capabilities that permit each node agent method. Any one of them is enough. */
const NODE_CALLS: Readonly<Record<string, readonly string[]>> = {
  "fs.ls": ["read-fs"],
  "fs.stat": ["read-fs"],
  "fs.read": ["read-fs"],
  "fs.stream": ["read-fs"],
  "fs.logs": ["read-logs", "read-fs"],
  "alloc.stats": ["read-job"],
  "alloc.checks": ["read-job"],
  "alloc.pending": ["read-job"],
  "alloc.restart": ["alloc-lifecycle"],
  "alloc.signal": ["alloc-lifecycle"],
  "alloc.gc": ["submit-job", "gc-allocation"],
  "alloc.pause": ["submit-job", "pause-allocation"],
  "alloc.exec": ["alloc-exec"],
  "alloc.action": ["alloc-exec"],
};

/** Drivers whose tasks see the node's own files. */
const NOT_ISOLATED = ["raw_exec"];
const AGENT_READS: ReadonlySet<string> = new Set(["agent.monitor", "agent.host", "agent.metrics"]);

const callNode: AccessRule<ClientCallRequest> = (access, request, view) => {
  const { Method: method } = request;
  if (method === "alloc.snapshot") {
    const migratesIt = request.AllocID !== "" && request.AllocID === access.workload?.previousAllocId;
    return migratesIt ? undefined : management(access, request, view);
  }
  if (method.startsWith("volume.")) return changeVolume(access, request);
  const anyOf = own(NODE_CALLS, method);
  if (anyOf === undefined) {
    if (method.startsWith("agent.")) return callAgent(access, method);
    return access.require("node", "", method === "node.stats" || method === "node.metadata" ? "read" : "write");
  }
  if (ofAllocation(...anyOf)(access, request, view) === "unknown") return "unknown";
  const allocation = view.allocations.get(request.AllocID);
  const group = allocation?.Job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup);
  if (!anyOf.includes("alloc-exec") || !group?.Tasks.some(({ Driver }) => NOT_ISOLATED.includes(Driver))) return;
  access.require("namespace", allocation?.Namespace ?? "", "alloc-node-exec");
};

/**
 * Authorizes a volume write relayed by a server that the node is not connected to. Checks the namespace in the call's
 * arguments, not the request's, because the node agent acts on the arguments.
 */
function changeVolume(access: Access, { Method, Arguments }: ClientCallRequest): undefined {
  const { Namespace } = fromJson<HostVolume>("HostVolume", parseObject(Buffer.from(Arguments)));
  access.require("namespace", Namespace, `host-volume-${Method.slice("volume.".length)}`);
}

function callAgent(access: Access, method: string): undefined {
  access.require("agent", "", AGENT_READS.has(method) ? "read" : "write");
}

export const clientCalls: Methods<"clientCalls"> = {
  open: {
    kind: "stream",
    summary: "Call a node agent",
    access: callNode,
    merged: false,
    http: false,
    handle: (request, call, region) => region.clientCalls.open(request, call),
  },

  repeat: {
    kind: "stream",
    summary: "Send a call to a node agent again, without running it twice",
    access: callNode,
    merged: false,
    http: false,
    handle: (request, call, region) => region.clientCalls.repeat(request, call),
  },

  input: {
    kind: "relay",
    summary: "Send input to an open call",
    // The request names the open call, such as an `alloc exec` session, by an ID that only its caller knows.
    access: anybody,
    http: false,
    handle: (request, call, region) => region.clientCalls.input(request, call),
  },
};

export const serverCalls: Methods<"serverCalls"> = {
  open: {
    kind: "stream",
    summary: "Call one server",
    access: (access, { Method }) =>
      Method === "snapshot.save" ? access.require("operator", "", "snapshot-save") : callAgent(access, Method),
    merged: false,
    http: false,
    handle: (request, call, region) => region.serverCalls.open(request, call),
  },

  restore: {
    kind: "relay",
    summary: "Upload a snapshot in chunks; it is restored after the last chunk",
    access: management,
    http: false,
    handle: (request, call, region) => region.serverCalls.restore(request, call),
  },

  members: {
    kind: "read",
    summary: "List the servers of all regions, for a node agent",
    access: anybody,
    merged: false,
    fromReplica: false,
    http: false,
    handle: (request, call, region) => region.serverCalls.members(request, call),
  },
};
