// Clients for the services of one specific server. Calls reject with the server's `SteppeError`, with a
// `TransportFailure` if the server did not respond (try the next server), or with the signal's reason.
import type { Call, Service } from "@steppe/model";
import {
  ClientCallsDefinition,
  type LogReport,
  MembershipDefinition,
  NodeAgentsDefinition,
  type NodeAllocations,
  type NodeRequest,
  ServerCallsDefinition,
  type ServerHealth,
  type TakeRequestsRequest,
  type WatchAllocationsRequest,
} from "@steppe/proto";
import type { Channels } from "./channels.ts";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";

const NODE_AGENTS = grpcMethods(NodeAgentsDefinition);
const CLIENT_CALLS = grpcMethods(ClientCallsDefinition);
const SERVER_CALLS = grpcMethods(ServerCallsDefinition);
const MEMBERSHIP = grpcMethods(MembershipDefinition);

/** The calls that a node agent makes to a server. */
export interface NodeAgentsClient extends Omit<Service<NodeAgentsDefinition>, "watchAllocations" | "takeRequests"> {
  /** The stream ends only when it fails, the signal aborts, or the consumer stops. */
  watchAllocations(
    request: WatchAllocationsRequest,
    call: { readonly signal: AbortSignal },
  ): AsyncIterable<NodeAllocations>;
  /** Streams users' requests to the node. Ends under the same conditions as `watchAllocations`. */
  takeRequests(request: TakeRequestsRequest, call: { readonly signal: AbortSignal }): AsyncIterable<NodeRequest>;
}

/** `address`: `host:port` of a server of `region`. Connects when first used. */
export function connectNodeAgents(address: string, region: string, channels: Channels): NodeAgentsClient {
  const channel = channels.to(address, region);
  const unary =
    <Request, Response>(method: GrpcMethod<Request, Response>) =>
    (request: Request, call: Call) =>
      channel.unary(method, request, call);
  return {
    register: unary(NODE_AGENTS.register),
    heartbeat: unary(NODE_AGENTS.heartbeat),
    updateAllocations: unary(NODE_AGENTS.updateAllocations),
    reportAllocations: unary(NODE_AGENTS.reportAllocations),
    answer: unary(NODE_AGENTS.answer),
    signIdentity: unary(NODE_AGENTS.signIdentity),
    renewLease: unary(NODE_AGENTS.renewLease),
    drain: unary(NODE_AGENTS.drain),
    takeRequests: (request, { signal }) => channel.stream(NODE_AGENTS.takeRequests, request, signal),
    watchAllocations: (request, { signal }) => channel.stream(NODE_AGENTS.watchAllocations, request, signal),
  };
}

/** A client for requests to a node, sent through the server at `address`, to which that node is connected. */
export function connectClientCalls(
  address: string,
  region: string,
  channels: Channels,
): Service<ClientCallsDefinition> {
  const channel = channels.to(address, region);
  return {
    open: (request, { signal }) => channel.stream(CLIENT_CALLS.open, request, signal),
    repeat: (request, { signal }) => channel.stream(CLIENT_CALLS.repeat, request, signal),
    input: (request, call) => channel.unary(CLIENT_CALLS.input, request, call),
  };
}

/** A client for requests that concern one specific server, rather than its region. */
export function connectServerCalls(
  address: string,
  region: string,
  channels: Channels,
): Service<ServerCallsDefinition> {
  const channel = channels.to(address, region);
  return {
    open: (request, { signal }) => channel.stream(SERVER_CALLS.open, request, signal),
    restore: (request, call) => channel.unary(SERVER_CALLS.restore, request, call),
    members: (request, call) => channel.unary(SERVER_CALLS.members, request, call),
  };
}

/** Requests another server's report on how much of the region's log it stores. `name` is the calling server's name. */
export function askHeld(
  address: string,
  { name, region }: { readonly name: string; readonly region: string },
  channels: Channels,
  call: Call,
): Promise<LogReport> {
  return channels.to(address, region).unary(MEMBERSHIP.held, { Name: name }, call);
}

/** Requests a health self-check from another server of the region. */
export function askHealth(address: string, region: string, channels: Channels, call: Call): Promise<ServerHealth> {
  return channels.to(address, region).unary(MEMBERSHIP.health, {}, call);
}
