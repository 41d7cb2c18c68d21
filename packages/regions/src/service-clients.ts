// Services of one server, by its address. Calls reject with the server's `SteppeError`, with a `TransportFailure` when
// none answered (try the next server), or with the signal's reason.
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

/** What a node agent asks of a server. */
export interface NodeAgentsClient extends Omit<Service<NodeAgentsDefinition>, "watchAllocations" | "takeRequests"> {
  /** Ends only with a failure, the signal, or when the consumer stops. */
  watchAllocations(
    request: WatchAllocationsRequest,
    call: { readonly signal: AbortSignal },
  ): AsyncIterable<NodeAllocations>;
  /** As `watchAllocations`. */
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
    takeRequests: (request, { signal }) => channel.stream(NODE_AGENTS.takeRequests, request, signal),
    watchAllocations: (request, { signal }) => channel.stream(NODE_AGENTS.watchAllocations, request, signal),
  };
}

/** Requests to a node, by the server of the region that the node is connected to. */
export function connectClientCalls(
  address: string,
  region: string,
  channels: Channels,
): Service<ClientCallsDefinition> {
  const channel = channels.to(address, region);
  return {
    open: (request, { signal }) => channel.stream(CLIENT_CALLS.open, request, signal),
    input: (request, call) => channel.unary(CLIENT_CALLS.input, request, call),
  };
}

/** Requests to one server itself. */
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

/** What another server of the region holds of its log. `name`: of the one that asks. */
export function askHeld(
  address: string,
  { name, region }: { readonly name: string; readonly region: string },
  channels: Channels,
  call: Call,
): Promise<LogReport> {
  return channels.to(address, region).unary(MEMBERSHIP.held, { Name: name }, call);
}

/** Has another server of the region test itself. */
export function askHealth(address: string, region: string, channels: Channels, call: Call): Promise<ServerHealth> {
  return channels.to(address, region).unary(MEMBERSHIP.health, {}, call);
}
