// Services of the provider `nomad`.

import { orderBy, SteppeError } from "@steppe/model";
import type { ServiceRegistration, ServiceRegistrationsResponse, ServiceStub } from "@steppe/proto";
import { foundAt, inNamespace } from "@steppe/server";
import { jobKey, type StateView, serviceKey } from "@steppe/state";
import { type AccessRule, may, ofAllocation } from "../access/rules.ts";
import { textParam } from "../http/params.ts";
import { ifFound, noBody, rows } from "../http/replies.ts";
import type { ApiRequest } from "../messages.ts";
import type { Methods } from "../method.ts";
import { withPublishedAddress } from "../node-agents/published-address.ts";

/** Tasks find the services of others without any policy. */
const readServices: AccessRule<ApiRequest> = (access, request, view) =>
  access.workload === undefined ? may("read-job")(access, request, view) : undefined;

const REGISTRATIONS = rows<ServiceRegistrationsResponse>("Registrations", "ServiceRegistration");

export const services: Methods<"services"> = {
  list: {
    kind: "list",
    summary: "List services by namespace",
    access: readServices,
    rows: "Services",
    paging: { filter: "ServiceStub", order: orderBy("Namespace", "ServiceName") },
    merged: true,
    fromCopy: true,
    http: {
      route: "GET /v1/services",
      reply: ({ Services, Meta }) => JSON.stringify(byNamespace(Services, Meta?.Regions?.OfRows)),
    },
    handle: (_, call) =>
      call.listTable("services", (view, page) => {
        const wanted = inNamespace(call.query, call, "read-job");
        const stubs = [...view.services.byService.values()].map((of) => stubOf([...of.values()]));
        return page(stubs, { where: (it) => wanted(it.Namespace) && it.ServiceName.startsWith(call.query.Prefix) });
      }),
  },

  get: {
    kind: "list",
    summary: "List the registrations of a service",
    access: readServices,
    rows: "Registrations",
    paging: { filter: "ServiceRegistration", order: orderBy("ID") },
    merged: true,
    fromCopy: true,
    http: {
      route: "GET /v1/service/{id}",
      id: "ServiceName",
      params: { Choose: ["choose", textParam, "`<number>|<key>`: so many of them, the same for the same key."] },
      reply: REGISTRATIONS,
    },
    async handle({ ServiceName, Choose }, call) {
      if (ServiceName === "") throw new SteppeError("invalid", "missing service name");
      const choice = Choose === "" ? undefined : choiceOf(Choose);
      // Tasks are on the nodes' network, where the host's loopback address would be their own.
      const isOfTemplate = call.query.AuthToken.startsWith("alloc:");
      const id = serviceKey(call.namespace, ServiceName);
      const { Registrations, Meta } = await call.list({ kind: "service", id }, (view, page) => {
        const index = view.services.changedAt.get(id);
        const stored = [...(view.services.byService.get(id)?.values() ?? [])];
        const value = page(isOfTemplate ? stored : stored.map((it) => withPublishedAddress(view, it)));
        return { changedAt: index ?? 0, index: index ?? view.indexes.changedAt("services"), value };
      });
      return { Registrations: choice === undefined ? Registrations : chosen(Registrations, choice), Meta, Found: true };
    },
  },

  ofJob: {
    kind: "read",
    summary: "List a job's services",
    access: may("read-job"),
    merged: false,
    fromCopy: true,
    http: { route: "GET /v1/job/{id}/services", id: "JobID", reply: ifFound(REGISTRATIONS, () => "job not found") },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job-allocations", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID);
        const Registrations = [...(job?.allocations ?? [])].flatMap(({ ID }) => registrationsOf(view, ID));
        return foundAt(view, "jobs", job?.allocationsIndex, { Registrations, Found: job !== undefined });
      }),
  },

  ofAllocation: {
    kind: "read",
    summary: "List an allocation's services",
    access: ofAllocation("read-job"),
    merged: false,
    fromCopy: true,
    http: {
      route: "GET /v1/allocation/{id}/services",
      id: "AllocID",
      reply: ifFound(REGISTRATIONS, () => "alloc not found"),
    },
    handle: ({ AllocID }, call) =>
      call.read({ kind: "allocation", id: AllocID }, (view) => {
        const stored = view.allocations.get(AllocID);
        const Registrations = stored ? registrationsOf(view, AllocID) : [];
        return foundAt(view, "allocations", stored?.ModifyIndex, { Registrations, Found: stored !== undefined });
      }),
  },

  deregister: {
    kind: "write",
    summary: "Delete a registration: /v1/service/<name>/<id>",
    access: may("submit-job", "delete-service-registration"),
    queueable: false,
    authoritative: false,
    http: {
      route: "DELETE /v1/service/{id}",
      request({ id }) {
        const ID = id.split("/").slice(1).join("/");
        if (ID === "") throw new SteppeError("invalid", "missing service name or ID: /v1/service/<name>/<id>");
        return { ID };
      },
      reply: noBody,
    },
    handle({ ID }, call) {
      if (ID === "") throw new SteppeError("invalid", "missing service ID");
      return call.write("DeregisterService", { Namespace: call.namespace, ID });
    },
  },
};

function registrationsOf(view: StateView, allocationId: string): ServiceRegistration[] {
  return [...(view.services.byAllocation.get(allocationId)?.values() ?? [])].map((it) =>
    withPublishedAddress(view, it),
  );
}

function stubOf(registrations: readonly ServiceRegistration[]): ServiceStub {
  const { Namespace = "", ServiceName = "" } = registrations[0] ?? {};
  return { Namespace, ServiceName, Tags: [...new Set(registrations.flatMap(({ Tags }) => Tags))].sort() };
}

interface ServicesOfNamespace {
  readonly Region?: string | undefined;
  readonly Namespace: string;
  readonly Services: object[];
}

/** The API lists namespaces, and in each its services; of all regions, those of each region. */
function byNamespace(stubs: readonly ServiceStub[], regions: readonly string[] = []): ServicesOfNamespace[] {
  const namespaces = new Map<string, ServicesOfNamespace>();
  for (const [i, { Namespace, ServiceName, Tags }] of stubs.entries()) {
    const key = `${regions[i]}/${Namespace}`;
    const known = namespaces.get(key) ?? { Region: regions[i], Namespace, Services: [] };
    known.Services.push({ ServiceName, Tags });
    namespaces.set(key, known);
  }
  return [...namespaces.values()];
}

/** `<number>|<key>` */
function choiceOf(text: string): { count: number; key: string } {
  const match = /^(\d+)\|(.+)$/s.exec(text);
  if (match === null) throw new SteppeError("invalid", "Parameter for choose must be in form '<number>|<key>'");
  return { count: Number(match[1]), key: match[2] as string };
}

/** Rendezvous hashing: callers of one key get the same few, and keep most of them when others come and go. */
function chosen(registrations: readonly ServiceRegistration[], { count, key }: { count: number; key: string }) {
  const scored = registrations.map((it) => ({ it, score: hashOf(`${key}\0${it.ID}`) }));
  scored.sort((a, b) => b.score - a.score || (a.it.ID < b.it.ID ? -1 : 1));
  return scored.slice(0, count).map(({ it }) => it);
}

/** FNV-1a, with the mix of MurmurHash3 so that texts that end alike spread too. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
