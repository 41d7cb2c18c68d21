import type {
  AclDefinition,
  AllocationsDefinition,
  ClientCallsDefinition,
  DeploymentsDefinition,
  EvaluationsDefinition,
  EventsDefinition,
  FederationDefinition,
  HostVolumesDefinition,
  JobsDefinition,
  KeyringDefinition,
  MachinesDefinition,
  NamespacesDefinition,
  NodePoolsDefinition,
  NodesDefinition,
  OperatorDefinition,
  ScalingDefinition,
  SearchDefinition,
  ServerCallsDefinition,
  ServiceRegistrationsDefinition,
  StatusDefinition,
  SystemDefinition,
  TracesDefinition,
  VariablesDefinition,
} from "@steppe/proto";
import type { Service } from "./service.ts";

/** What a region is to a handler: its services, done here or by a server of that region. */
export interface RegionServices {
  readonly jobs: Service<JobsDefinition>;
  readonly deployments: Service<DeploymentsDefinition>;
  readonly evaluations: Service<EvaluationsDefinition>;
  readonly traces: Service<TracesDefinition>;
  readonly events: Service<EventsDefinition>;
  readonly allocations: Service<AllocationsDefinition>;
  readonly nodes: Service<NodesDefinition>;
  readonly namespaces: Service<NamespacesDefinition>;
  readonly hostVolumes: Service<HostVolumesDefinition>;
  readonly nodePools: Service<NodePoolsDefinition>;
  readonly system: Service<SystemDefinition>;
  readonly variables: Service<VariablesDefinition>;
  readonly search: Service<SearchDefinition>;
  readonly clientCalls: Service<ClientCallsDefinition>;
  readonly serverCalls: Service<ServerCallsDefinition>;
  readonly operator: Service<OperatorDefinition>;
  readonly scaling: Service<ScalingDefinition>;
  readonly services: Service<ServiceRegistrationsDefinition>;
  readonly status: Service<StatusDefinition>;
  readonly acl: Service<AclDefinition>;
  readonly keyring: Service<KeyringDefinition>;
  readonly machines: Service<MachinesDefinition>;
  readonly federation: Service<FederationDefinition>;
}
