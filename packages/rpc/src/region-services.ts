import type { Call, RegionServices, Service } from "@steppe/model";
import {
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
  type MemberList,
  type MembershipDefinition,
  NamespacesDefinition,
  type NodeAgentsDefinition,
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
import type { CertificateName } from "./certificate-names.ts";

export type { RegionServices } from "@steppe/model";

/** The protobuf definition of each service in `RegionServices`, used by both the gRPC server and the forwarder. */
export const REGION_DEFINITIONS = {
  jobs: JobsDefinition,
  deployments: DeploymentsDefinition,
  evaluations: EvaluationsDefinition,
  traces: TracesDefinition,
  events: EventsDefinition,
  allocations: AllocationsDefinition,
  nodes: NodesDefinition,
  namespaces: NamespacesDefinition,
  hostVolumes: HostVolumesDefinition,
  nodePools: NodePoolsDefinition,
  system: SystemDefinition,
  variables: VariablesDefinition,
  search: SearchDefinition,
  clientCalls: ClientCallsDefinition,
  serverCalls: ServerCallsDefinition,
  operator: OperatorDefinition,
  scaling: ScalingDefinition,
  services: ServiceRegistrationsDefinition,
  status: StatusDefinition,
  acl: AclDefinition,
  keyring: KeyringDefinition,
  machines: MachinesDefinition,
  federation: FederationDefinition,
} as const satisfies Record<keyof RegionServices, unknown>;

/** A `Call` with the names in the caller's certificate, which are undefined if unverified. */
export interface PeerCall extends Call {
  readonly names?: readonly CertificateName[] | undefined;
  /** The caller's `address:port`. An IPv6 address has no brackets. */
  readonly peer?: string;
}

export interface MembershipService {
  exchange(request: MemberList, call: PeerCall): ReturnType<Service<MembershipDefinition>["exchange"]>;
  held: Service<MembershipDefinition>["held"];
  health: Service<MembershipDefinition>["health"];
}

/** The service that a server provides to node agents. */
export type NodeAgentsService = Service<NodeAgentsDefinition>;

/** Service methods with their message types erased, for code that iterates over all definitions. */
export type AnyMethod = (request: object, call: Call) => Promise<object>;
export type AnyStream = (request: object, call: Call) => AsyncIterable<object>;

/**
 * Builds a `RegionServices` by calling the factory `unary` or `stream` for each method. Message types are erased here,
 * which is safe because each method receives only the messages of its own definition.
 */
export function mapRegionServices(
  unary: (service: keyof RegionServices, method: string) => AnyMethod,
  stream: (service: keyof RegionServices, method: string) => AnyStream,
): RegionServices {
  const services: Record<string, Record<string, AnyMethod | AnyStream>> = {};
  for (const [service, { methods }] of Object.entries(REGION_DEFINITIONS)) {
    const made: Record<string, AnyMethod | AnyStream> = {};
    for (const [method, { responseStream }] of Object.entries(methods)) {
      made[method] = (responseStream ? stream : unary)(service as keyof RegionServices, method);
    }
    services[service] = made;
  }
  return services as unknown as RegionServices;
}
