// Adapters between `Api` and the gRPC services, in both directions. The protobuf contract has no message for a queued
// write, so gRPC carries it as the error `queued` with the write's ID as its text. Only this file knows that.

import { Queued } from "@steppe/federation";
import { type Call, type RegionServices, SteppeError, type Tracer } from "@steppe/model";
import { answeredBy, mapRegionServices, markAnswered } from "@steppe/rpc";
import { type ApiRequest, type ApiResponse, destinationOf } from "./messages.ts";
import type { Streaming, Unary } from "./method.ts";
import { METHODS } from "./methods.ts";
import { traceWrite } from "./trace-writes.ts";

/** Calls a method in the region that the request names. */
export interface Api {
  call<Q extends ApiRequest, R extends ApiResponse>(method: Unary<Q, R>, request: Q, call: Call): Promise<R | Queued>;
  stream<Q extends ApiRequest, R>(method: Streaming<Q, R>, request: Q, call: Call): AsyncIterable<R>;
}

/** Exposes the API as gRPC services. `onRequest` is called before each request is handled. */
export function servicesOf(api: Api, onRequest?: (request: ApiRequest) => void): RegionServices {
  return mapRegionServices(
    (service, name) => {
      const method = METHODS.get(`${service}.${name}`) as Unary<ApiRequest, ApiResponse>;
      return async (request, call) => {
        onRequest?.(request);
        const result = await api.call(method, request, call);
        if (result instanceof Queued) throw new SteppeError("queued", result.id);
        return result;
      };
    },
    (service, name) => (request, call) => {
      onRequest?.(request);
      return api.stream(METHODS.get(`${service}.${name}`) as Streaming<ApiRequest, ApiResponse>, request, call);
    },
  );
}

/** Implements the API by calling a server's gRPC services, for an agent that is not a server itself. */
export function apiOver(servicesFor: (region: string) => RegionServices, tracer?: Tracer): Api {
  return {
    async call(method, request, call) {
      try {
        const services = servicesFor(destinationOf(request).region);
        return await traceWrite({ tracer }, method, request, call, (it) => method.callOn(services, request, it));
      } catch (error) {
        if (error instanceof SteppeError && error.code === "queued")
          return markAnswered(new Queued(error.message), answeredBy(error));
        throw error;
      }
    },
    stream: (method, request, call) => method.callOn(servicesFor(destinationOf(request).region), request, call),
  };
}
