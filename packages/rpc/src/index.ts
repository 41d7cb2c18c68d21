export { splitAddress, withPort } from "./address.ts";
export { NOT_ON_ROSTER } from "./admission.ts";
export { answeredBy, markAnswered } from "./answered-by.ts";
export { withRestOfWait } from "./blocking.ts";
export { MESSAGE_BYTES_MAX } from "./call-batches.ts";
export { type CertificateName, certificateNames, describeNames, hasRole } from "./certificate-names.ts";
export type { ChannelState, ServerChannel } from "./channel.ts";
export { type Channels, createChannels } from "./channels.ts";
export {
  connectEnrollment,
  type EnrollmentCall,
  type EnrollmentClient,
  type EnrollmentServer,
  type EnrollmentService,
  serveEnrollment,
} from "./enrollment.ts";
export { createForward, type Forward } from "./forwarding/forward-client.ts";
export { createRelay, type Relay } from "./forwarding/relay.ts";
export { noPathToRegion, type RegionView, type Route, routeRequest } from "./forwarding/route.ts";
export {
  createGrpcServer,
  type GrpcServer,
  type GrpcServerOptions,
  type Implementations,
  serveGrpc,
} from "./grpc-server.ts";
export { ENROLLMENT_NAME, type GrpcListener, LISTEN_BACKLOG, listenForGrpc } from "./listener.ts";
export {
  ALIVE,
  createDirectory,
  type Directory,
  type DirectoryOptions,
  departureOf,
  FAILED,
  LEFT,
  type RegionServer,
} from "./members/directory.ts";
export {
  createMemberGossip,
  type MemberGossip,
  type MemberGossipOptions,
} from "./members/member-gossip.ts";
export { describeRival, logOf, type MemberLog } from "./members/member-logs.ts";
export { callNode, type NodeRoute, type Sending } from "./node-call.ts";
export {
  type AnyMethod,
  type AnyStream,
  type MembershipService,
  mapRegionServices,
  type NodeAgentsService,
  type PeerCall,
  REGION_DEFINITIONS,
  type RegionServices,
} from "./region-services.ts";
export type { RoundTrip } from "./round-trip.ts";
export { createServerClient } from "./server-client.ts";
export {
  askHealth,
  askHeld,
  connectClientCalls,
  connectNodeAgents,
  connectServerCalls,
  type NodeAgentsClient,
} from "./service-clients.ts";
export { hashOfKey, TlsIdentity, type TlsMaterial, type TlsSettings } from "./tls-identity.ts";
export { TransportFailure, type TransportFailureKind } from "./transport-failure.ts";
