// Dynamic host volumes. A write is a call to the volume's node, which makes the change and then registers itself again,
// with its new list of volumes.

import { hash } from "node:crypto";
import { deriveId, fromJson, orderBy, quote, SteppeError, toJson } from "@steppe/model";
import {
  Barrier,
  type HostVolume,
  type HostVolumeWriteRequest,
  type HostVolumeWriteResponse,
  QueryOptions,
} from "@steppe/proto";
import { namespaceOf } from "@steppe/server";
import { type AccessRule, may, requireIn } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import { firstOutcome } from "../first-outcome.ts";
import type { Binding } from "../http/binding.ts";
import { boolParam, textParam } from "../http/params.ts";
import { fields, one, returning, rows } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import { requiredBody } from "../http/target.ts";
import { AllocationRow } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { admitVolume } from "../volumes/admit.ts";
import { allVolumes, findVolume, usersOf } from "../volumes/find.ts";

export const hostVolumes: Methods<"hostVolumes"> = {
  list: {
    kind: "list",
    summary: "List dynamic host volumes; CSI volumes are not supported",
    access: (access, request, view) =>
      request.Type === "host" ? may("host-volume-read")(access, request, view) : undefined,
    rows: "Volumes",
    paging: { filter: "HostVolume", order: orderBy("Namespace", "ID") },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/volumes",
      params: {
        Type: ["type", textParam, "Volume type. Any type other than `host` returns an empty list."],
        NodeID: ["node_id", textParam, "List only volumes on this node."],
        NodePool: ["node_pool", textParam, "List only volumes in this node pool."],
      },
      reply: rows("Volumes", "HostVolumeStub"),
    },
    handle({ Type, NodeID, NodePool }, call) {
      const isAsked = call.isAsked("host-volume-read");
      const where = (it: HostVolume) =>
        (isAsked(it) || isAsked({ ...it, ID: it.Name })) &&
        it.NodeID === (NodeID || it.NodeID) &&
        it.NodePool === (NodePool || it.NodePool);
      return call.listTable("nodes", (view, page) => page(Type === "host" ? allVolumes(view) : [], { where }));
    },
  },

  get: {
    kind: "read",
    summary: "Read a dynamic host volume, with the allocations that use it",
    access: may("host-volume-read"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/volume/host/{id}", id: "ID", reply: one("Volume", "volume not found", "HostVolume") },
    handle: ({ ID }, call) =>
      call.readTables(["nodes", "allocations"], (view) => {
        const volume = findVolume(view, call.namespace, ID);
        return {
          Volume: volume && { ...volume, Allocations: usersOf(view, volume).map((it) => new AllocationRow(view, it)) },
        };
      }),
  },

  create: {
    kind: "write",
    summary: "Create or update a dynamic host volume with a plugin",
    access: ofVolume("host-volume-create"),
    queueable: false,
    authoritative: false,
    // A retry calls the node again, and could undo a later update.
    isUnrepeatable: true,
    http: writeBinding("create"),
    handle: (request, call, region) => write("create", request, call, region),
  },

  register: {
    kind: "write",
    summary: "Register a directory on a node as a dynamic host volume",
    access: ofVolume("host-volume-register"),
    queueable: false,
    authoritative: false,
    isUnrepeatable: true,
    http: writeBinding("register"),
    handle: (request, call, region) => write("register", request, call, region),
  },

  delete: {
    kind: "write",
    summary: "Delete a dynamic host volume that no allocation uses",
    access: may("host-volume-delete"),
    queueable: false,
    authoritative: false,
    http: {
      route: "DELETE /v1/volume/host/{id}",
      id: "ID",
      params: {
        Force: ["force", boolParam, "Accepted and ignored. To delete a volume on a down node, purge the node."],
      },
      reply: fields("Index"),
    },
    async handle({ ID }, call, region) {
      const first = firstOutcome(call, region);
      if (first !== undefined) return await first;
      const volume = findVolume(call.view, call.namespace, ID);
      if (volume === undefined) throw new SteppeError("refused", `no such volume: ${ID}`);
      const users = usersOf(call.view, volume).map((it) => it.ID);
      if (users.length > 0)
        throw new SteppeError("refused", `volume ${ID} in use by allocations: [${users.join(" ")}]`);
      if (volume.State !== "ready") {
        const remedy = "restart the node, or purge it to remove its volumes";
        throw new SteppeError("refused", `the volume's node ${quote(volume.NodeID)} is down: ${remedy}`);
      }
      await callNode("delete", volume, call, region);
      // The node's write has an ID of its own. This no-op records the request's, for a retry to find.
      return await call.write("Barrier", Barrier.create());
    },
  },
};

function ofVolume(capability: string): AccessRule<HostVolumeWriteRequest> {
  return (access, { Volume, Write }) => requireIn(access, Volume?.Namespace || namespaceOf(Write), [capability]);
}

function writeBinding(action: string): Binding<HostVolumeWriteRequest, HostVolumeWriteResponse> {
  return {
    route: `PUT|POST /v1/volume/host/${action}`,
    body: needing("HostVolumeWriteRequest", "Volume"),
    request: async (http) => ({
      Volume: fromJson<HostVolumeWriteRequest>("HostVolumeWriteRequest", await requiredBody(http)).Volume,
    }),
    reply: returning("HostVolumeWriteResponse", (response) => toJson("HostVolumeWriteResponse", response)),
  };
}

async function write(
  action: "create" | "register",
  { Volume: given, Write }: HostVolumeWriteRequest,
  call: WriteCall,
  region: Region,
): Promise<HostVolumeWriteResponse> {
  if (given === undefined) throw new SteppeError("refused", "missing volume definition");
  const { view } = call;
  // Derive the ID from the request ID, so that a retry finds the volume that the first attempt created.
  const newId = deriveId(hash("sha256", Write?.RequestID || region.random.id(), "buffer"), 0);
  const stamp = { newId, now: region.clock.wallNs() };
  const volume = admitVolume(action, { ...given, Namespace: given.Namespace || call.namespace }, view, stamp);
  const Index = await callNode(action, volume, call, region);
  return { Volume: findVolume(view, volume.Namespace, volume.ID), Warnings: "", Index };
}

/** Has the volume's node make the change, and resolves with an index at which the change is visible. */
async function callNode(action: string, volume: HostVolume, call: WriteCall, region: Region): Promise<number> {
  const Query = QueryOptions.create({ ...call.options, Namespace: volume.Namespace });
  const request = { Query, CallID: region.random.id(), NodeID: volume.NodeID, AllocID: "", Local: false };
  const Arguments = toJson("HostVolume", volume);
  // The response has no frames. The stream ends when the node has finished.
  for await (const _ of region.clientCalls.open({ ...request, Method: `volume.${action}`, Arguments }, call));
  await call.catchUp();
  return call.view.index;
}
