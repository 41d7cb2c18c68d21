// Services of the provider `nomad`.

import {
  askLastKnown,
  askNearest,
  isPassing,
  mayGetTraffic,
  readFromReplica,
  undefinedIfDenied,
} from "@steppe/federation";
import { type Call, orderBy, type RegionServices, SteppeError } from "@steppe/model";
import {
  type QueryOptions,
  ServiceGetRequest,
  type ServiceRegistration,
  ServiceRegistrationsResponse,
  type ServiceStub,
} from "@steppe/proto";
import { foundAt, hashedIndex, inNamespace } from "@steppe/server";
import { jobKey, type StateView, serviceKey } from "@steppe/state";
import { type AccessRule, may, ofAllocation } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import type { Param } from "../http/binding.ts";
import { idParts } from "../http/id-parts.ts";
import { switchParam, textParam } from "../http/params.ts";
import { ifFound, noBody, returning, rows } from "../http/replies.ts";
import type { ObjectShape } from "../http/shape.ts";
import type { ApiRequest } from "../messages.ts";
import type { Methods } from "../method.ts";
import { queryWithOrigin, withPublishedAddress } from "../node-agents/published-address.ts";
import type { Region } from "../region.ts";

/** Tasks may look up services without any policy. Other callers need `read-job`. */
const readServices: AccessRule<ApiRequest> = (access, request, view) =>
  access.workload === undefined ? may("read-job")(access, request, view) : undefined;

const REGISTRATIONS = rows<ServiceRegistrationsResponse>("Registrations", "ServiceRegistration");
const OF_NAMESPACE: ObjectShape = {
  name: "NamespaceServices",
  description: "The services of one namespace.",
  of: "ServiceStub",
  only: ["Namespace"],
  fields: { Services: [{ list: { name: "ServiceStub", of: "ServiceStub", without: ["Namespace"] } }, "By name."] },
};
const CHOOSE: Param<string> = [
  "choose",
  textParam,
  "`<number>|<key>`: return this many instances. The same key selects the same instances.",
];
const PASSING: Param<boolean> = [
  "passing",
  switchParam,
  "List only instances whose checks all pass, and whose nodes send heartbeats.",
];
const GET = { name: "services.get", requestType: ServiceGetRequest, responseType: ServiceRegistrationsResponse };

export const services: Methods<"services"> = {
  list: {
    kind: "list",
    summary: "List services by namespace",
    access: readServices,
    rows: "Services",
    paging: { filter: "ServiceStub", order: orderBy("Namespace", "ServiceName") },
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/services",
      reply: returning({ list: OF_NAMESPACE }, ({ Services, Meta }) =>
        JSON.stringify(byNamespace(Services, Meta?.Regions?.OfRows)),
      ),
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
    fromReplica: true,
    http: {
      route: "GET /v1/service/{id}",
      id: "ServiceName",
      params: { Choose: CHOOSE, Passing: PASSING },
      request: queryWithOrigin,
      reply: REGISTRATIONS,
    },
    async handle(request, call, here) {
      const { ServiceName, Choose, Passing, OnlyHeard = false } = request;
      if (ServiceName === "") throw new SteppeError("invalid", "missing service name");
      const choice = Choose === "" ? undefined : choiceOf(Choose);
      const id = serviceKey(call.namespace, ServiceName);
      // `here` is undefined in another region's read replica of this state. That replica gets no node heartbeats, so it
      // lists the instances that were last known to pass their checks.
      const nodes = Passing ? here?.nodes : undefined;
      const isLive = ({ NodeID }: ServiceRegistration) => !nodes || mayGetTraffic(nodes, NodeID, OnlyHeard);
      const { Registrations, Meta } = await call.list(
        { kind: Passing ? "passing-service" : "service", id },
        (view, page) => {
          const { byService, changedAt, checkedAt } = view.services;
          const stored = [...(byService.get(id)?.values() ?? [])].filter((it) => !Passing || isPassing(view, it));
          const live = stored.filter(isLive);
          const value = page(
            isForTemplate(request) ? live : live.map((it) => withPublishedAddress(view, it, call.query)),
          );
          const index = Math.max(changedAt.get(id) ?? 0, (Passing && checkedAt.get(id)) || 0);
          const found = foundAt(view, "services", index || undefined, value);
          if (!Passing) return found;
          const hashed = live.length === stored.length ? 0 : hashedIndex([index, live.map(({ ID }) => ID).sort()]);
          return { ...found, hashed };
        },
        undefined,
        nodes,
      );
      return { Registrations: choice === undefined ? Registrations : chosen(Registrations, choice), Meta, Found: true };
    },
  },

  nearest: {
    kind: "read",
    summary: "With `nearest`, list the passing instances of the nearest region that has any",
    access: readServices,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/service/{id}",
      overrides: (params) => switchParam(params, "nearest") && !switchParam(params, "all"),
      id: "ServiceName",
      params: { Choose: CHOOSE },
      otherParams: {
        nearest: [
          "bool",
          "List this region's passing instances or, if it has none, those of the nearest region that has any.",
        ],
      },
      request: queryWithOrigin,
      reply: REGISTRATIONS,
    },
    async handle(request, call, here) {
      if (call.query.PerPage > 0 || call.query.NextToken !== "") {
        throw new SteppeError("invalid", "nearest cannot be paged; use choose to get fewer instances");
      }
      const { region, response, Meta } = await askNearest(
        {
          ...here.allRegions,
          region: here.config.region,
          nearestFirst: here.nearestFirst,
          isUnreachable: here.isUnreachable,
          ask: (Region, query, held) =>
            servicesFor(Region, call, here).get(
              { ...requestFor(Region, request, query), Passing: true, OnlyHeard: Region !== here.config.region },
              held,
            ),
          hasAny: ({ Registrations }: ServiceRegistrationsResponse) => Registrations.length > 0,
        },
        call.query,
        call,
      );
      const OfRows = response.Registrations.map(() => region);
      return { ...response, Meta: { ...Meta, Regions: { Missing: [], Copied: [], ...Meta.Regions, OfRows } } };
    },
  },

  all: {
    kind: "read",
    summary: "With `all`, list the instances of all regions, and the last known ones of those that are unreachable",
    access: readServices,
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/service/{id}",
      overrides: (params) => switchParam(params, "all"),
      id: "ServiceName",
      params: { Choose: CHOOSE, Passing: PASSING },
      otherParams: {
        all: ["bool", "List the instances of all regions, and the last known ones of an unreachable region."],
      },
      request: queryWithOrigin,
      check(_, { params }) {
        if (switchParam(params, "nearest")) throw new SteppeError("invalid", "all cannot be combined with nearest");
      },
      reply: REGISTRATIONS,
    },
    async handle(request, call, here) {
      const { PerPage, NextToken, Reverse } = call.query;
      if (PerPage > 0 || NextToken !== "" || Reverse || request.Choose !== "") {
        throw new SteppeError("invalid", "all cannot be combined with per_page, next_token, reverse or choose");
      }
      const { responses, Meta } = await askLastKnown(
        {
          ...here.allRegions,
          region: here.config.region,
          isUnreachable: here.isUnreachable,
          ask: (region, query, held) => servicesFor(region, call, here).get(requestFor(region, request, query), held),
          askReplica: (region, query, held) => getFromReplica(requestFor(region, request, query), held, call, here),
          contentOf: ({ Registrations }) => Registrations.map((it) => [it.ID, it.ModifyIndex, it.Address, it.Port]),
        },
        call.query,
        call,
      );
      const OfRows = responses.flatMap(({ region, response }) => response.Registrations.map(() => region));
      return {
        Registrations: responses.flatMap(({ response }) => response.Registrations),
        Meta: { ...Meta, Regions: { Missing: [], Copied: [], ...Meta.Regions, OfRows } },
        Found: true,
      };
    },
  },

  ofJob: {
    kind: "read",
    summary: "List a job's services",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/services",
      id: "JobID",
      request: queryWithOrigin,
      reply: ifFound(REGISTRATIONS, () => "job not found"),
    },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job-allocations", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID);
        const Registrations = [...(job?.allocations ?? [])].flatMap(({ ID }) => registrationsOf(view, ID, call.query));
        return foundAt(view, "jobs", job?.allocationsIndex, { Registrations, Found: job !== undefined });
      }),
  },

  ofAllocation: {
    kind: "read",
    summary: "List an allocation's services",
    access: ofAllocation("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/allocation/{id}/services",
      id: "AllocID",
      request: queryWithOrigin,
      reply: ifFound(REGISTRATIONS, () => "alloc not found"),
    },
    handle: ({ AllocID }, call) =>
      call.read({ kind: "allocation", id: AllocID }, (view) => {
        const stored = view.allocations.get(AllocID);
        const Registrations = stored ? registrationsOf(view, AllocID, call.query) : [];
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
      summary: "Remove a service registration; the ID is `SERVICE/REGISTRATION`",
      request(http) {
        const ID = idParts(http).slice(1).join("/");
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

/**
 * Whether the lookup is for a task's template. Templates do not get the addresses that Docker publishes on the host,
 * because inside a task a loopback address leads to the task itself.
 */
function isForTemplate({ ForTemplate, Query }: ServiceGetRequest): boolean {
  return ForTemplate ?? Query?.AuthToken.startsWith("alloc:") ?? false;
}

type RegionRequest = ServiceGetRequest & { readonly Query: QueryOptions };

function requestFor(Region: string, request: ServiceGetRequest, query: QueryOptions): RegionRequest {
  return { ...request, Query: { ...query, Region }, ForTemplate: isForTemplate(request) };
}

/**
 * Whether the caller is a task that looks up a service in its own namespace. Other regions cannot verify a task's
 * identity, so this server then asks them on the task's behalf.
 */
function vouchesFor(call: ReadCall, { config, callers, view }: Region): boolean {
  const task = config.acl.enabled ? callers.of(call.query.AuthToken).access.workload : undefined;
  return task !== undefined && view.allocations.get(task.allocId)?.Namespace === call.namespace;
}

/** Calls other regions with the caller's token or, for a task in its own namespace, with the replication token. */
function servicesFor(region: string, call: ReadCall, here: Region): RegionServices["services"] {
  if (region === here.config.region) return here.allRegions.services.services;
  return here.forward(region, vouchesFor(call, here) ? here.config.acl.replicationToken : undefined).services;
}

/**
 * Looks the service up in the local read replica of the request's region. Undefined if there is no such replica, or the
 * caller's token may not read it.
 */
async function getFromReplica(request: RegionRequest, held: Call, call: ReadCall, here: Region) {
  const { config, callers, readReplicas } = here;
  if (readReplicas === undefined) return undefined;
  const callerAccess = async () =>
    config.acl.enabled && !vouchesFor(call, here) ? callers.of(call.query.AuthToken).access : undefined;
  const Query = { ...request.Query, AllowStale: true };
  const read = { region: Query.Region, method: GET, request: { ...request, Query }, call: held };
  return await readFromReplica({ readReplicas, callerAccess }, read, Query).catch(undefinedIfDenied);
}

function registrationsOf(view: StateView, allocationId: string, query: QueryOptions): ServiceRegistration[] {
  return [...(view.services.byAllocation.get(allocationId)?.values() ?? [])].map((it) =>
    withPublishedAddress(view, it, query),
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

/** Groups services by namespace, as the API lists them. For `region=*`, groups by region and namespace. */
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

function choiceOf(text: string): { count: number; key: string } {
  const match = /^(\d+)\|(.+)$/s.exec(text);
  if (match === null) throw new SteppeError("invalid", "Parameter for choose must be in form '<number>|<key>'");
  return { count: Number(match[1]), key: match[2] as string };
}

/** Rendezvous hashing: the same key selects the same instances, and keeps most of them as others come and go. */
function chosen(registrations: readonly ServiceRegistration[], { count, key }: { count: number; key: string }) {
  const scored = registrations.map((it) => ({ it, score: hashOf(`${key}\0${it.ID}`) }));
  scored.sort((a, b) => b.score - a.score || (a.it.ID < b.it.ID ? -1 : 1));
  return scored.slice(0, count).map(({ it }) => it);
}

/** FNV-1a with MurmurHash3's finalizer, so that strings with similar endings are spread evenly too. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
