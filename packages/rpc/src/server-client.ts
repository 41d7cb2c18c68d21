import { type Call, type Clock, SteppeError } from "@steppe/model";
import type { ClientCallRequest } from "@steppe/proto";
import { blockingMs, queryOf, withRestOfWait } from "./blocking.ts";
import type { Channels } from "./channels.ts";
import { type GrpcMethod, grpcMethods } from "./grpc-definition.ts";
import { callNode, NODE_CALLS, type Sending, sendingOf } from "./node-call.ts";
import {
  type AnyMethod,
  type AnyStream,
  mapRegionServices,
  REGION_DEFINITIONS,
  type RegionServices,
} from "./region-services.ts";
import { firstThatStreams, isCutOff } from "./stream-call.ts";
import { TransportFailure } from "./transport-failure.ts";

/**
 * Stubs that call the first of these servers to respond; node agents serve API requests this way. The server handles
 * any forwarding to other regions. A write, or input for a node agent, is retried on the next server only if it cannot
 * have reached the previous server. Given a `clock`, a blocking query waits there only for the rest of its time.
 */
export function createServerClient(
  addresses: () => readonly string[],
  region: string,
  channels: Channels,
  clock?: Clock,
): RegionServices {
  const methodOf = (service: keyof RegionServices, name: string) => {
    const method = (grpcMethods(REGION_DEFINITIONS[service]) as Record<string, GrpcMethod<object, object>>)[name];
    if (method === undefined) throw new Error(`no method ${service}.${name}`);
    return method;
  };
  return mapRegionServices(
    (service, name) => callFirst(methodOf(service, name), addresses, region, channels, clock),
    (service, name) => streamFirst(methodOf(service, name), addresses, region, channels),
  );
}

function streamFirst(
  method: GrpcMethod<object, object>,
  addresses: () => readonly string[],
  region: string,
  channels: Channels,
): AnyStream {
  return (request, { signal }) => {
    const open = (address: string, as = method) => channels.to(address, region).stream(as, request, signal);
    const first = sendingOf(method, request);
    if (first === undefined) return firstThatStreams(addresses(), open, unreachable);
    const routes = addresses().map((address) => (sending: Sending) => open(address, NODE_CALLS[sending]));
    return callNode(request as ClientCallRequest, first, { routes, unreachable });
  };
}

function callFirst(
  method: GrpcMethod<object, object>,
  addresses: () => readonly string[],
  region: string,
  channels: Channels,
  clock: Clock | undefined,
): AnyMethod {
  const nowMs = () => clock?.monotonicMs() ?? 0;
  return async (request: object, call: Call) => {
    const startedMs = nowMs();
    let last: unknown;
    let refusal: SteppeError | undefined;
    for (const address of addresses()) {
      const rest = withRestOfWait(request, nowMs() - startedMs);
      const options = { signal: call.signal, timeoutMs: call.timeoutMs + blockingMs(queryOf(rest)) };
      try {
        return await channels.to(address, region).unary(method, rest, options);
      } catch (error) {
        if (isCutOff(error) && !("Write" in request)) refusal = error;
        else if (!(error instanceof TransportFailure)) throw error;
        else if (error.reached && "Write" in request) throw unknownOutcome(error);
        else if (error.reached && method.path === NODE_CALLS.input.path) throw error;
        last = error;
      }
    }
    throw refusal ?? unreachable(last);
  };
}

function unreachable(cause: unknown): SteppeError {
  return new SteppeError("no-leader", "No known server is reachable", { cause });
}

function unknownOutcome(cause: TransportFailure): SteppeError {
  const text =
    "No response from the server: the write may or may not have taken effect. " +
    "Sending it again with the same Idempotency-Key is safe.";
  return new SteppeError("outcome-unknown", text, { cause });
}
