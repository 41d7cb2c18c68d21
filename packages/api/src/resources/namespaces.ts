import { denied } from "@steppe/access";
import { sharedTables } from "@steppe/federation";
import { fromJson, multiError, orderBy, quote, SteppeError } from "@steppe/model";
import type { Namespace, NamespaceGetResponse } from "@steppe/proto";
import { foundAt } from "@steppe/server";
import { anybody, management } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { noBody, one, rows } from "../http/replies.ts";
import { requiredBody } from "../http/target.ts";
import type { Methods } from "../method.ts";

const VALID_NAME = /^[a-zA-Z0-9-]{1,128}$/;
const DESCRIPTION_MAX = 256;
const missingId = "Missing Namespace Name";

export const namespaces: Methods<"namespaces"> = {
  get: {
    kind: "read",
    summary: "Read a namespace",
    access(access, { Name }) {
      if (!access.knows("namespace", Name)) throw denied(`no rights in namespace "${Name}"`);
    },
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/namespace/{id}", id: "Name", missingId, reply: one("Namespace", "Namespace not found") },
    handle: ({ Name }, call) => readNamespace(call, Name),
  },

  list: {
    kind: "list",
    summary: "List namespaces",
    access: anybody,
    rows: "Namespaces",
    paging: { filter: "Namespace", order: orderBy("Name") },
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/namespaces", reply: rows("Namespaces", "Namespace") },
    handle(_, call) {
      const where = ({ Name }: Namespace) =>
        Name.startsWith(call.query.Prefix) && (call.access?.knows("namespace", Name) ?? true);
      return call.listTable("namespaces", (view, page) => page(view.namespaces.byName.values(), { where }));
    },
  },

  upsert: {
    kind: "write",
    summary: "Create or update a namespace",
    access: management,
    queueable: { subject: ({ Namespaces }) => Namespaces.map(({ Name }) => Name).join(", ") },
    authoritative: {
      when: () => true,
      readBack: ({ Namespaces }, call) => Promise.allSettled([readNamespace(call, Namespaces[0]?.Name)]),
    },
    http: {
      route: ["PUT|POST /v1/namespace", "PUT|POST /v1/namespace/{id}"],
      missingId,
      body: "Namespace",
      async request(http) {
        const namespace = fromJson<Namespace>("Namespace", await requiredBody(http));
        if (http.id === "" || namespace.Name === http.id) return { Namespaces: [namespace] };
        throw new SteppeError("invalid", "Namespace name does not match request path");
      },
      reply: noBody,
    },
    handle({ Namespaces: given }, call, region) {
      if (given.length === 0) throw new SteppeError("refused", "must specify at least one namespace");
      for (const namespace of given) validate(namespace);
      const Namespaces = region.config.acl.enabled
        ? given.map((it) => sharedTables(region).namespaces.asShared(it))
        : given;
      return call.write("UpsertNamespaces", { Namespaces });
    },
  },

  delete: {
    kind: "write",
    summary: "Delete a namespace that is not in use in the region",
    access: management,
    queueable: { subject: ({ Names }) => Names.join(", ") },
    authoritative: {
      when: ({ Names }, region) => !Names.every((name) => sharedTables(region).namespaces.isOwn(name)),
      readBack: ({ Names }, call) => Promise.allSettled([readNamespace(call, Names[0])]),
    },
    http: { route: "DELETE /v1/namespace/{id}", missingId, request: ({ id }) => ({ Names: [id] }), reply: noBody },
    handle({ Names }, call, { config }) {
      if (Names.length === 0) throw new SteppeError("refused", "must specify at least one namespace to delete");
      return call.write("DeleteNamespaces", { Names, Region: config.region });
    },
  },
};

function readNamespace(call: ReadCall, name = ""): Promise<NamespaceGetResponse> {
  return call.read({ kind: "namespace", id: name }, (view) => {
    const namespace = view.namespaces.get(name);
    return foundAt(view, "namespaces", namespace?.ModifyIndex, { Namespace: namespace });
  });
}

function validate({ Name, Description }: Namespace): void {
  const reasons: string[] = [];
  if (!VALID_NAME.test(Name)) reasons.push(`invalid name ${quote(Name)}. Must match regex ${VALID_NAME.source}`);
  if (Buffer.byteLength(Description) > DESCRIPTION_MAX) reasons.push(`description longer than ${DESCRIPTION_MAX}`);
  if (reasons.length > 0) {
    throw new SteppeError("refused", `Invalid namespace ${quote(Name)}: ${multiError(reasons)}`);
  }
}
