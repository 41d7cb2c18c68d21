import { type Call, type Clock, quote, type Service, SteppeError } from "@steppe/model";
import type { ClientCallFrame, ClientCallRequest, ClientCallsDefinition } from "@steppe/proto";
import { type Channels, callNode, connectClientCalls, type NodeRoute, type Sending } from "@steppe/rpc";
import type { StateView } from "@steppe/state";
import { NO_PATH_TO_NODE, type NodeCalls, nodeFailure, noPathToNode } from "./node-calls.ts";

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
/** Replaces `CONNECT_WAIT_MS` once a call may have arrived. A node may connect only after a NATS election. */
const RECONNECT_WAIT_MS = 15_000;
const RETRY_MS = 100;
/** The most that one attempt counts towards those waits: as long as it takes to dial a server that is gone. */
const ATTEMPT_MS_MAX = 1_500;
/** How a server tells another of its region that the node's stream ended during a call with an effect. */
const LOST_NODE = "Lost the connection to the node: the request may or may not have taken effect";

/**
 * Sends requests to the node agents of this region. Each node is connected to one server. If the node is not connected
 * to this server, the region's other servers are tried in turn, and none of them forwards the request again.
 *
 * A table of which server has which node would be wrong exactly when a node reconnects.
 */
export function createClientCalls(deps: ClientCallDeps): Service<ClientCallsDefinition> {
  const { view, calls, channels, region, clock } = deps;
  const others = () => deps.peers().map((address) => connectClientCalls(address, region, channels));

  async function* send(request: ClientCallRequest, call: Call, first: Sending): AsyncGenerator<ClientCallFrame, void> {
    const { CallID, Method, AllocID, Arguments, Local } = request;
    // Trust the node ID that a forwarding server resolved: this replica may not know the node yet.
    const NodeID = (Local && request.NodeID) || nodeOf(view, request);
    const own: NodeRoute<ClientCallFrame> = async function* () {
      const chunks = calls.open(CallID, NodeID, { Method, AllocID, Arguments }, call.signal);
      for await (const Data of chunks) yield { Data };
    };
    const through = (server: Service<ClientCallsDefinition>): NodeRoute<ClientCallFrame> =>
      async function* (sending) {
        try {
          yield* server[sending]({ ...request, NodeID, Local: true }, call);
        } catch (error) {
          const text = error instanceof SteppeError && error.message;
          if (text !== NO_PATH_TO_NODE && text !== LOST_NODE) throw error;
          throw nodeFailure(text === LOST_NODE ? "lost" : "refused");
        }
      };
    const routes = Local ? [own] : inRounds(NodeID, () => [own, ...others().map(through)], call.signal);
    const lost = Local ? (cause: unknown) => new SteppeError("outcome-unknown", LOST_NODE, { cause }) : undefined;
    yield* callNode(request, first, { routes, unreachable: noPathToNode, lost });
  }

  /** Offers the routes again and again, while the node may still connect. */
  async function* inRounds(nodeId: string, round: () => NodeRoute<ClientCallFrame>[], signal: AbortSignal) {
    let waitMs = CONNECT_WAIT_MS;
    let waitedMs = 0;
    for (;;) {
      for (const route of round()) {
        const sentMs = clock.monotonicMs();
        yield (sending: Sending) => {
          if (sending === "repeat") waitMs = RECONNECT_WAIT_MS;
          return route(sending);
        };
        // A call such as a restart can run for minutes before its server is lost, and that is no wait for the node.
        waitedMs += Math.min(clock.monotonicMs() - sentMs, ATTEMPT_MS_MAX);
      }
      if (view.nodes.get(nodeId)?.Status !== "ready" || waitedMs >= waitMs) return;
      await clock.after(RETRY_MS, signal);
      waitedMs += RETRY_MS;
    }
  }

  return {
    open: (request, call) => send(request, call, "open"),
    repeat: (request, call) => send(request, call, "repeat"),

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
