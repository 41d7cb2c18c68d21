import type { Call, RegionServices } from "@steppe/model";
import { REGION_DEFINITIONS } from "@steppe/rpc";
import type { Method, Methods } from "./method.ts";
import { aclReads } from "./resources/acl-reads.ts";
import { aclReplication } from "./resources/acl-replication.ts";
import { aclWrites } from "./resources/acl-writes.ts";
import { clientCalls, serverCalls } from "./resources/agent-calls.ts";
import { allocations } from "./resources/allocations.ts";
import { deployments } from "./resources/deployments.ts";
import { evaluations } from "./resources/evaluations.ts";
import { events } from "./resources/events.ts";
import { federation } from "./resources/federation.ts";
import { hostVolumes } from "./resources/host-volumes.ts";
import { jobHandover } from "./resources/job-handover.ts";
import { jobLaunches } from "./resources/job-launches.ts";
import { jobReads } from "./resources/job-reads.ts";
import { jobRegions } from "./resources/job-regions.ts";
import { jobRegistration } from "./resources/job-registration.ts";
import { jobRoom } from "./resources/job-room.ts";
import { jobScaling } from "./resources/job-scaling.ts";
import { jobVersions } from "./resources/job-versions.ts";
import { keyring } from "./resources/keyring.ts";
import { logins } from "./resources/logins.ts";
import { machines } from "./resources/machines.ts";
import { namespaces } from "./resources/namespaces.ts";
import { nodePools } from "./resources/node-pools.ts";
import { nodes } from "./resources/nodes.ts";
import { operator } from "./resources/operator.ts";
import { regionOperations } from "./resources/regions.ts";
import { scaling } from "./resources/scaling.ts";
import { search } from "./resources/search.ts";
import { services } from "./resources/service-registrations.ts";
import { status } from "./resources/status.ts";
import { system } from "./resources/system.ts";
import { traces } from "./resources/traces.ts";
import { variables } from "./resources/variables.ts";

const DECLARATIONS: { readonly [Service in keyof RegionServices]: Methods<Service> } = {
  acl: { ...aclReads, ...aclWrites, ...aclReplication, ...logins },
  allocations,
  clientCalls,
  deployments,
  evaluations,
  events,
  federation,
  hostVolumes,
  jobs: {
    ...jobReads,
    ...jobRegions,
    ...jobHandover,
    ...jobRegistration,
    ...jobLaunches,
    ...jobVersions,
    ...jobScaling,
    ...jobRoom,
  },
  keyring,
  machines,
  namespaces,
  nodePools,
  nodes,
  operator: { ...operator, ...regionOperations },
  scaling,
  search,
  serverCalls,
  services,
  status,
  system,
  traces,
  variables,
};

/**
 * Every API method, keyed by names such as `jobs.register`. The compiler checks each declaration against its messages
 * in `DECLARATIONS`. Those types are erased here, so each method carries its own codecs.
 */
export const METHODS: ReadonlyMap<string, Method> = new Map(
  Object.entries(REGION_DEFINITIONS).flatMap(([service, { methods }]) =>
    Object.entries(methods).map(([key, { requestType, responseType }]): [string, Method] => {
      const entryOf = (table: object) => Reflect.get(Reflect.get(table, service), key);
      const callOn = (remote: RegionServices, request: object, call: Call) => entryOf(remote)(request, call);
      const name = `${service}.${key}`;
      return [name, { ...entryOf(DECLARATIONS), name, requestType, responseType, callOn }];
    }),
  ),
);
