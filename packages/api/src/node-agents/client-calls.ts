import { type Clock, quote, type Service, SteppeError } from "@steppe/model";
import type { ClientCallFrame, ClientCallRequest, ClientCallsDefinition } from "@steppe/proto";
import { type Channels, connectClientCalls, TransportFailure } from "@steppe/regions";
import type { StateView } from "@steppe/state";
import { NO_PATH_TO_NODE, type NodeCalls, noPathToNode } from "./node-calls.ts";

export interface ClientCallDeps {
  readonly view: StateView;
  readonly calls: NodeCalls;
  readonly channels: Channels;
  readonly region: string;
  readonly clock: Clock;
  /** gRPC addresses of the region's live servers. */
  peers(): string[];
}

/**
 * How long to wait for a ready node to connect. A node is ready before it opens its request stream, and while it moves
 * to another server. Shorter than the timeout of a request from another region.
 */
const CONNECT_WAIT_MS = 3_000;
const RETRY_MS = 100;

/**
 * Sends requests to the node agents of this region. Each node is connected to one server. If the node is not connected
 * to this server, the region's other servers are tried in turn, and none of them forwards the request again.
 */
export function createClientCalls(deps: ClientCallDeps): Service<ClientCallsDefinition> {
  const { view, calls, channels, region, clock } = deps;
  const others = () => deps.peers().map((address) => connectClientCalls(address, region, channels));

  return {
    async *open(request, call) {
      // Trust the node ID that a forwarding server resolved: this replica may not know the node yet.
      const nodeId = (request.Local && request.NodeID) || nodeOf(view, request);
      const deadline = clock.monotonicMs() + CONNECT_WAIT_MS;
      while (!request.Local && !calls.reaches(nodeId)) {
        for (const other of others()) {
          const answer = await begin(other.open({ ...request, NodeID: nodeId, Local: true }, call));
          if (answer !== undefined) return yield* answer;
        }
        if (view.nodes.get(nodeId)?.Status !== "ready" || clock.monotonicMs() >= deadline) throw noPathToNode();
        await clock.after(RETRY_MS, call.signal);
      }
      const { CallID, Method, AllocID, Arguments } = request;
      for await (const Data of calls.open(CallID, nodeId, { Method, AllocID, Arguments }, call.signal)) yield { Data };
    },

    async input(request, call) {
      const taken = calls.input(request.CallID, request.Data);
      if (taken || request.Local) return { Missed: !taken };
      const sent = others().map((other) => other.input({ ...request, Local: true }, call));
      // The open call runs through only one server, the one connected to the node, so failures of the other servers do
      // not matter.
      const results = await Promise.allSettled(sent);
      return { Missed: results.every((it) => it.status === "rejected" || it.value.Missed) };
    },
  };
}

/** Waits for the first frame, then returns all frames. Undefined if the server or the node is unreachable. */
async function begin(frames: AsyncIterable<ClientCallFrame>): Promise<AsyncIterable<ClientCallFrame> | undefined> {
  const iterator = frames[Symbol.asyncIterator]();
  let first: IteratorResult<ClientCallFrame>;
  try {
    first = await iterator.next();
  } catch (error) {
    if (error instanceof SteppeError && error.message !== NO_PATH_TO_NODE) throw error;
    return undefined;
  }
  return (async function* () {
    try {
      for (let next = first; next.done !== true; next = await iterator.next()) yield next.value;
    } catch (error) {
      throw error instanceof TransportFailure ? noPathToNode(error) : error;
    }
  })();
}

function nodeOf(view: StateView, { NodeID, AllocID }: ClientCallRequest): string {
  if (NodeID === "" && AllocID === "") throw new SteppeError("invalid", "Missing allocation ID");
  const allocation = AllocID === "" ? undefined : view.allocations.get(AllocID);
  if (AllocID !== "" && allocation === undefined) {
    throw new SteppeError("not-found", `Unknown allocation ${quote(AllocID)}`);
  }
  const nodeId = NodeID || (allocation?.NodeID ?? "");
  const node = view.nodes.get(nodeId);
  if (node === undefined) throw new SteppeError("not-found", `Unknown node ${quote(nodeId)}`);
  return nodeId;
}
