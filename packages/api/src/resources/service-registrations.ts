import { type Service, SteppeError } from "@steppe/model";
import type { ServiceRegistration, ServiceRegistrationsDefinition, ServiceStub } from "@steppe/proto";
import { foundAt, inNamespace, namespaceOf, type Reader, type Writer } from "@steppe/server";
import { jobKey, type StateView, serviceKey } from "@steppe/state";
import { FoundOnce } from "../lists/found-once.ts";
import { REGISTRATIONS, SERVICES } from "../lists/listings.ts";
import { createPager } from "../lists/paging.ts";
import { withPublishedAddress } from "../node-agents/published-address.ts";

/** Services of the provider `nomad` in this region. */
export function createServiceRegistrations(reader: Reader, writer: Writer): Service<ServiceRegistrationsDefinition> {
  const lists = new FoundOnce();
  return {
    async list(request, call) {
      const { Query: query } = request;
      const wanted = inNamespace(query, call, "read-job");
      const page = createPager(query, SERVICES);
      const find = lists.of(request, call, (view) => {
        const index = view.indexes.changedAt("services");
        const stubs = [...view.services.byService.values()].map((of) => stubOf([...of.values()]));
        const { items, next } = page(
          stubs,
          (it) => wanted(it.Namespace) && it.ServiceName.startsWith(query?.Prefix ?? ""),
        );
        return { changedAt: index, index, value: { items, next } };
      });
      const { value, meta } = await reader.read(query, call, { kind: "table", id: "services" }, find);
      return { Services: value.items, Meta: { ...meta, NextToken: value.next } };
    },

    async get({ Query: query, ServiceName, Choose }, call) {
      if (ServiceName === "") throw new SteppeError("invalid", "missing service name");
      const choice = Choose === "" ? undefined : choiceOf(Choose);
      const page = createPager(query, REGISTRATIONS);
      const namespace = namespaceOf(query);
      // Tasks are on the nodes' network, where the host's loopback address would be their own.
      const isOfTemplate = query?.AuthToken.startsWith("alloc:") === true;
      const key = { kind: "service", id: serviceKey(namespace, ServiceName) } as const;
      const { value, meta } = await reader.read(query, call, key, (view) => {
        const index = view.services.changedAt.get(key.id);
        const stored = [...(view.services.byService.get(key.id)?.values() ?? [])];
        return {
          changedAt: index ?? 0,
          index: index ?? view.indexes.changedAt("services"),
          value: page(isOfTemplate ? stored : stored.map((it) => withPublishedAddress(view, it))),
        };
      });
      const Registrations = choice === undefined ? value.items : chosen(value.items, choice);
      return { Registrations, Meta: { ...meta, NextToken: value.next }, Found: true };
    },

    async ofJob({ Query: query, JobID }, call) {
      const key = { kind: "job-allocations", id: jobKey(namespaceOf(query), JobID) } as const;
      const { value, meta } = await reader.read(query, call, key, (view) => {
        const job = view.jobs.byKey.get(key.id);
        return foundAt(
          view,
          "jobs",
          job?.allocationsIndex,
          job && [...job.allocations].flatMap(({ ID }) => registrationsOf(view, ID)),
        );
      });
      return { Registrations: value ?? [], Meta: meta, Found: value !== undefined };
    },

    async ofAllocation({ Query: query, AllocID }, call) {
      const key = { kind: "allocation", id: AllocID } as const;
      const { value, meta } = await reader.read(query, call, key, (view) => {
        const allocation = view.allocations.get(AllocID);
        return foundAt(view, "allocations", allocation?.ModifyIndex, allocation && registrationsOf(view, AllocID));
      });
      return { Registrations: value ?? [], Meta: meta, Found: value !== undefined };
    },

    async deregister({ Write, ID }, call) {
      if (ID === "") throw new SteppeError("invalid", "missing service ID");
      const value = { Namespace: namespaceOf(Write), ID };
      const { Index } = await writer.write(Write, call, { $case: "DeregisterService", value });
      return { Index };
    },
  };
}

function registrationsOf(view: StateView, allocationId: string): ServiceRegistration[] {
  return [...(view.services.byAllocation.get(allocationId)?.values() ?? [])].map((it) =>
    withPublishedAddress(view, it),
  );
}

function stubOf(registrations: readonly ServiceRegistration[]): ServiceStub {
  const { Namespace = "", ServiceName = "" } = registrations[0] ?? {};
  return { Namespace, ServiceName, Tags: [...new Set(registrations.flatMap(({ Tags }) => Tags))].sort() };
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
