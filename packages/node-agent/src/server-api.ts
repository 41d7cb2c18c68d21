// The node agent's interface to a server. A gRPC client implements it in production, and a double in tests.
import type {
  NodeAllocations,
  NodeAnswer,
  NodeAnswerResponse,
  NodeHeartbeatRequest,
  NodeHeartbeatResponse,
  NodeLeaseRequest,
  NodeLeaseResponse,
  NodeRegisterRequest,
  NodeRegisterResponse,
  NodeReportAllocationsRequest,
  NodeRequest,
  NodeSelfDrainRequest,
  NodeSelfDrainResponse,
  NodeSignIdentityRequest,
  NodeSignIdentityResponse,
  NodeUpdateAllocationsRequest,
  NodeUpdateAllocationsResponse,
  TakeRequestsRequest,
  WatchAllocationsRequest,
} from "@steppe/proto";

/**
 * One server of the region. A call rejects if its signal aborts or the server is unreachable, and with `SteppeError` if
 * the server rejects it. A write may take effect even though its call has rejected.
 */
export interface NodeAgentServer {
  register(request: NodeRegisterRequest, signal: AbortSignal): Promise<NodeRegisterResponse>;
  heartbeat(request: NodeHeartbeatRequest, signal: AbortSignal): Promise<NodeHeartbeatResponse>;
  updateAllocations(request: NodeUpdateAllocationsRequest, signal: AbortSignal): Promise<NodeUpdateAllocationsResponse>;
  /** A compact form of `updateAllocations`, for many nodes that report identical updates for many allocations. */
  reportAllocations(request: NodeReportAllocationsRequest, signal: AbortSignal): Promise<NodeUpdateAllocationsResponse>;
  signIdentity(request: NodeSignIdentityRequest, signal: AbortSignal): Promise<NodeSignIdentityResponse>;
  drain(request: NodeSelfDrainRequest, signal: AbortSignal): Promise<NodeSelfDrainResponse>;
  /** If this method is absent, allocations of singleton jobs never start. */
  renewLease?(request: NodeLeaseRequest, signal: AbortSignal): Promise<NodeLeaseResponse>;
  /** Streams users' requests for the node until the signal aborts. Ends or throws when the connection closes. */
  takeRequests(request: TakeRequestsRequest, signal: AbortSignal): AsyncIterable<NodeRequest>;
  /** Sends one chunk of the response to a user's request. Resolves when the server has accepted the chunk. */
  answer(answer: NodeAnswer, timeoutMs: number, signal: AbortSignal): Promise<NodeAnswerResponse>;
  /** Yields a `Full` message, then changes in commit order. Ends or throws on a disconnect or an abort. */
  watchAllocations(request: WatchAllocationsRequest, signal: AbortSignal): AsyncIterable<NodeAllocations>;
}

/** Never throws: if the server is unreachable, its calls reject instead. `address` is "host:port". */
export type Connect = (address: string) => NodeAgentServer;
