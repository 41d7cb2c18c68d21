// The one rule by which every hop sends a call to a node: a node agent's API, another region, a relay, and the servers
// of the node's region.
//
// Once a call with an effect may have arrived, it is sent again only as `ClientCalls.Repeat`. That reaches only a node
// agent that runs each call once, and gives a repeat the first answer (`node-agent/src/requests/call-memory.ts`). If no
// route brings that answer, the outcome is unknown.
import { hasEffectOnNode, nodeOutcomeUnknown, SteppeError } from "@steppe/model";
import type { ClientCallRequest } from "@steppe/proto";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";
import { REGION_DEFINITIONS } from "./region-services.ts";
import { isCutOff } from "./stream-call.ts";
import { TransportFailure } from "./transport-failure.ts";

export type Sending = "open" | "repeat";

/** Sends the call one way. Throws a `TransportFailure` if that way does not lead to the node, or breaks. */
export type NodeRoute<Frame> = (sending: Sending) => AsyncIterable<Frame>;

export const NODE_CALLS = grpcMethods(REGION_DEFINITIONS.clientCalls) as Record<
  Sending | "input",
  GrpcMethod<object, object>
>;

/** These say nothing about an earlier attempt. */
export const INCONCLUSIVE: ReadonlySet<string> = new Set([
  "no-leader",
  "no-path-to-region",
  "timeout",
  "overloaded",
  "internal",
]);

/** How the request is being sent, if it is a call with an effect on a node. */
export function sendingOf({ path }: GrpcMethod<object, object>, request: object): Sending | undefined {
  const sending = (["open", "repeat"] as const).find((it) => NODE_CALLS[it].path === path);
  return sending && hasEffectOnNode((request as ClientCallRequest).Method) ? sending : undefined;
}

export interface NodeCallPlan<Frame> {
  readonly routes: Iterable<NodeRoute<Frame>> | AsyncIterable<NodeRoute<Frame>>;
  /** The error for a call that has had no effect. */
  unreachable(cause: unknown): Error;
  /** Replaces the error for an unknown outcome, on a hop whose caller has other routes to try. */
  readonly lost?: ((cause: unknown) => Error) | undefined;
}

/** Tries the routes in turn, until one has brought a frame, or the end of the call. */
export async function* callNode<Frame>(
  { CallID, Method }: Pick<ClientCallRequest, "CallID" | "Method">,
  first: Sending,
  { routes, unreachable, lost }: NodeCallPlan<Frame>,
): AsyncGenerator<Frame, void> {
  const hasEffect = hasEffectOnNode(Method);
  let mayHaveArrived = hasEffect && first === "repeat";
  let began = false;
  let last: unknown;
  for await (const route of routes) {
    try {
      for await (const frame of route(mayHaveArrived ? "repeat" : "open")) {
        began = true;
        mayHaveArrived = hasEffect;
        yield frame;
      }
      return;
    } catch (error) {
      const isInconclusive = mayHaveArrived && error instanceof SteppeError && INCONCLUSIVE.has(error.code);
      if (error instanceof TransportFailure) mayHaveArrived ||= hasEffect && error.reached;
      else if (!isCutOff(error) && !isInconclusive) throw error;
      last = error;
      // A node cannot recognise a call without an ID.
      if (began || (mayHaveArrived && CallID === "")) break;
    }
  }
  throw mayHaveArrived ? (lost?.(last) ?? nodeOutcomeUnknown(Method, last)) : unreachable(last);
}
